# Bots as processes, without a node: their JSON lines are all that a node and a bot have in common.
signet_add_bot(rowdy_bot rowdy.cpp)
target_link_libraries(rowdy_bot_objects PRIVATE signet_flags)

# Told to do harm, on a node.
foreach(bot IN ITEMS menace mended)
  signet_add_bot(${bot} menace.cpp)
  target_link_libraries(${bot}_objects PRIVATE signet_flags)
endforeach()
target_compile_definitions(mended_objects PRIVATE MENDED)
signet_add_bot(careless careless.cpp SCHEMAS careless.capnp)
target_link_libraries(careless_objects PRIVATE signet_flags)
signet_add_bot(juggler juggler.cpp SCHEMAS juggler.capnp MODULE)
target_link_libraries(juggler_objects PRIVATE signet_flags)

# For a node that knows another version of modules.
add_library(old_module MODULE old_module.cpp)
target_link_libraries(old_module PRIVATE signet_flags)

add_executable(sandbox_prober prober.cpp)
target_link_libraries(sandbox_prober PRIVATE signet_flags)

set(in_one_file yes)
if(SIGNET_SANITIZE)
  set(in_one_file no)
endif()
function(signet_bot_test name seconds)
  add_test(NAME system_bot_${name} COMMAND "${SIGNET_TEST_PYTHON}" "${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py")
  set_tests_properties(system_bot_${name} PROPERTIES LABELS system TIMEOUT ${seconds} ENVIRONMENT
    "SIGNET_BUILD=${PROJECT_BINARY_DIR};SIGNET_BOTS=${PROJECT_BINARY_DIR}/bots;SIGNET_ROWDY_BOT=$<TARGET_FILE:rowdy_bot>;SIGNET_ONE_FILE=${in_one_file};PYTHONDONTWRITEBYTECODE=1")
endfunction()
signet_bot_test(program 120)
signet_bot_test(examples 120)
signet_bot_test(python 60)
signet_bot_test(python_world 60)
if(NOT SIGNET_SANITIZE)
  signet_bot_test(package 600)
  signet_bot_test(docs 600)
  set_tests_properties(system_bot_docs PROPERTIES RESOURCE_LOCK ports_of_tools_cluster)
endif()

# On nodes: the processes of deployed bots, and what becomes of those who harm.
function(signet_deployed_bot_test name seconds)
  signet_bot_test(${name} ${seconds})
  set_property(TEST system_bot_${name} APPEND PROPERTY ENVIRONMENT
    "SIGNET_BINARY=$<TARGET_FILE:signet>;SIGNET_MENACE=$<TARGET_FILE:menace>;SIGNET_MENDED=$<TARGET_FILE:mended>;SIGNET_CARELESS=$<TARGET_FILE:careless>")
endfunction()
signet_deployed_bot_test(deploy 300)
signet_deployed_bot_test(actors 300)
signet_deployed_bot_test(invocations 900)
signet_deployed_bot_test(cargo 180)
signet_deployed_bot_test(room 180)
signet_deployed_bot_test(room_deletion 300)
signet_deployed_bot_test(requests 180)
signet_deployed_bot_test(hostile 300)
signet_deployed_bot_test(trusted 60)
set_property(TEST system_bot_trusted APPEND PROPERTY ENVIRONMENT "SIGNET_OLD_MODULE=$<TARGET_FILE:old_module>")
signet_deployed_bot_test(seals 180)
signet_deployed_bot_test(sandbox 60)
set_property(TEST system_bot_sandbox APPEND PROPERTY ENVIRONMENT "SIGNET_PROBER=$<TARGET_FILE:sandbox_prober>")
# A slice of tests/system/bots/run --cycles 200.
add_test(NAME system_bot_kill COMMAND "${SIGNET_TEST_PYTHON}" "${CMAKE_CURRENT_SOURCE_DIR}/run" --cycles 10)
add_test(NAME system_bot_clinic COMMAND "${SIGNET_TEST_PYTHON}" "${CMAKE_CURRENT_SOURCE_DIR}/run" --cycles 8 --clinic)
set_tests_properties(system_bot_kill system_bot_clinic PROPERTIES LABELS system TIMEOUT 300 ENVIRONMENT
  "SIGNET_BINARY=$<TARGET_FILE:signet>;SIGNET_BOTS=${PROJECT_BINARY_DIR}/bots;PYTHONDONTWRITEBYTECODE=1")
set_tests_properties(system_bot_invocations system_bot_hostile system_bot_clinic system_bot_actors system_bot_room_deletion PROPERTIES COST 40)
add_subdirectory(conformance)
