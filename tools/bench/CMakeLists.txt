# The scripts of this directory build these programs when they need them.
add_executable(bench_commit commit_probe.cpp)
target_link_libraries(bench_commit PRIVATE signet_storage signet_flags)
signet_add_bot(bench_alarms alarms.cpp)
signet_add_bot(bench_mirror comparison/mirrors/mirror.cpp)
set_target_properties(bench_commit bench_alarms bench_alarms_objects bench_mirror bench_mirror_objects PROPERTIES EXCLUDE_FROM_ALL ON)
