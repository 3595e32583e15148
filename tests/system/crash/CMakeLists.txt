# H3: the stores under simulated power cuts. `run` beside this file is the command; ctest runs the same.
add_library(crash_recorder SHARED recorder.c)
target_compile_options(crash_recorder PRIVATE -Wall -Wextra -Wformat=2 -O2)
target_include_directories(crash_recorder PRIVATE "${PROJECT_SOURCE_DIR}")

add_library(crash_stores STATIC crash_store.cpp promises.cpp log_store.cpp key_store.cpp replica_parts.cpp replica_case.cpp
  follower_case.cpp file_case.cpp)
target_link_libraries(crash_stores PUBLIC signet_storage PRIVATE Lmdb::Lmdb signet_flags)
signet_compile_by_room(crash_stores)
add_executable(crash_workload workload.cpp)
target_link_libraries(crash_workload PRIVATE crash_stores signet_flags)
add_executable(crash_explorer explorer.cpp trace.cpp disk_model.cpp)
target_link_libraries(crash_explorer PRIVATE crash_stores CLI11::CLI11 signet_flags)

foreach(target IN ITEMS crash_stores crash_explorer)
  target_compile_options(${target} PRIVATE $<$<CONFIG:Dev>:-O1>)
endforeach()

add_executable(crash_model_test model_test.cpp trace.cpp disk_model.cpp)
target_link_libraries(crash_model_test PRIVATE signet_test_main signet_flags)
signet_add_test(NAME crash_model COMMAND crash_model_test)

# signet_crash_tests(NAME STORE [PROPERTY VALUE]...): 100 states in the default run, and 600 of another workload in CI.
function(signet_crash_tests name store)
  set(run "${CMAKE_CURRENT_SOURCE_DIR}/run" --build "${CMAKE_BINARY_DIR}" --store ${store})
  set(more_states 600)
  if(store STREQUAL keys)
    set(more_states 3000)  # `run` checks a fifth of the given number for this store
  endif()
  signet_add_test(NAME crash_states_${name} COMMAND ${run} --states 100)
  signet_add_test(NAME crash_more_states_${name} COMMAND ${run} --states ${more_states} --seed 2)
  set_tests_properties(crash_states_${name} crash_more_states_${name} PROPERTIES TIMEOUT 600 LABELS system ${ARGN})
  signet_only_in_ci(crash_more_states_${name})
endfunction()

if(NOT SIGNET_SANITIZE)
  signet_add_test(NAME failing_disk COMMAND "${PROJECT_SOURCE_DIR}/tests/system/syscalls/run" --build "${CMAKE_BINARY_DIR}" --max 50)
  set_tests_properties(failing_disk PROPERTIES TIMEOUT 300 SKIP_RETURN_CODE 77 LABELS system)
  foreach(store folding replica forgetting follower log keys files)
    signet_crash_tests(${store} ${store})
  endforeach()
  if(SIGNET_TEST_HOOKS)
    signet_crash_tests(encrypted replica COST 30 ENVIRONMENT SIGNET_ENCRYPTED_STORES=1)
  endif()
  set_tests_properties(crash_states_forgetting crash_states_replica crash_states_follower crash_states_folding PROPERTIES COST 60)
endif()
