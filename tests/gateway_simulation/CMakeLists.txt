# The accounts of a gateway, its store and the client library in virtual time, between models of the cluster and of devices.
if(NOT SIGNET_TEST_HOOKS)
  return()
endif()
file(GLOB sources CONFIGURE_DEPENDS *.cpp)
add_executable(gateway_simulation ${sources})
target_link_libraries(gateway_simulation PRIVATE signet_gateway signet_flags)
signet_compile_by_room(gateway_simulation)

signet_add_test(NAME gateway_simulation_seeds COMMAND gateway_simulation --seeds 1..100)
# Here, a late answer after a restore of the cluster once acknowledged another message.
signet_add_test(NAME gateway_simulation_kept_seeds COMMAND gateway_simulation --seeds 4378..4389)
# Here, a former holder of the lease once skipped a message whose acknowledgement the cluster did not have.
signet_add_test(NAME gateway_simulation_kept_seed_of_takeover COMMAND gateway_simulation --seeds 21395..21395)
signet_add_test(NAME gateway_simulation_is_deterministic COMMAND gateway_simulation --same 1..10)
signet_add_test(NAME gateway_simulation_catches_known_bugs COMMAND gateway_simulation --known-bugs 1..500)
set_tests_properties(gateway_simulation_seeds gateway_simulation_catches_known_bugs PROPERTIES TIMEOUT 900)
