# Micro benchmarks of single rooms: built, never run as tests.
add_executable(bench_apply apply_bench.cpp)
target_link_libraries(bench_apply PRIVATE signet_storage signet_flags)
add_executable(bench_idle idle_connections.cpp)
target_link_libraries(bench_idle PRIVATE signet_actors signet_flags)
add_executable(bench_commit commit_probe.cpp)
target_link_libraries(bench_commit PRIVATE signet_storage signet_flags)
add_executable(bench_encryption encryption_bench.cpp)
target_link_libraries(bench_encryption PRIVATE signet_storage signet_flags)
add_executable(bench_catch_up catch_up_bench.cpp)
target_link_libraries(bench_catch_up PRIVATE signet_storage signet_flags)
# For tools/bench/bots.
signet_add_bot(bench_alarms alarms.cpp)
