# One suite for the node and all test environments.
signet_add_bot(conformer conformer.cpp conformer_workflow.cpp SCHEMAS conformer.capnp)
target_link_libraries(conformer_objects PRIVATE nlohmann_json::nlohmann_json signet_flags)
add_executable(world_driver world_driver.cpp)
target_link_libraries(world_driver PRIVATE conformer_objects bot_saga_objects signet_testing nlohmann_json::nlohmann_json signet_flags)

foreach(environment IN ITEMS InPythonWorld InCppWorld InTypeScriptWorld OnNodeInPython SampleOnNodeInCpp SampleOnNodeInTypeScript
    OnNodeInCpp OnNodeInTypeScript)
  signet_add_test(NAME system_conformance_${environment} COMMAND "${SIGNET_TEST_PYTHON}" -m tests.system.bots.conformance.test_conformance ${environment})
  set_tests_properties(system_conformance_${environment} PROPERTIES LABELS system TIMEOUT 1500 ENVIRONMENT
    "SIGNET_BUILD=${PROJECT_BINARY_DIR};SIGNET_BINARY=$<TARGET_FILE:signet>")
endforeach()
set_tests_properties(system_conformance_OnNodeInPython system_conformance_OnNodeInCpp system_conformance_OnNodeInTypeScript PROPERTIES COST 140)
signet_only_in_ci(system_conformance_OnNodeInCpp system_conformance_OnNodeInTypeScript)
set_tests_properties(system_conformance_InTypeScriptWorld system_conformance_SampleOnNodeInTypeScript system_conformance_OnNodeInTypeScript
  PROPERTIES FIXTURES_REQUIRED typescript_build)
