# One seed, one thread, a whole cluster in virtual time. It stops nodes inside their commits, so it needs the test hooks.
if(NOT SIGNET_TEST_HOOKS)
  return()
endif()
signet_compile_schemas(bank_schema ${CMAKE_CURRENT_SOURCE_DIR}/bank.capnp)
add_library(simulation_bank_schema STATIC ${bank_schema})
target_link_libraries(simulation_bank_schema PUBLIC signet_bot)
set_property(GLOBAL APPEND PROPERTY SIGNET_SCHEMA_TARGETS simulation_bank_schema)
add_executable(simulation main.cpp bank.cpp bank_program.cpp bots.cpp campaign.cpp cast.cpp client.cpp decisions.cpp deeds.cpp retention.cpp front.cpp judge.cpp member.cpp
  executors.cpp jobs.cpp jobs_program.cpp outside_service.cpp sagas.cpp sagas_program.cpp shop.cpp workload.cpp network.cpp nodes.cpp operators.cpp phone.cpp scenarios.cpp world.cpp)
# The simulated operator follows the rules of the admin API.
set(operator_rules invocation_queries.cpp letter_orders.cpp release_check.cpp)
list(TRANSFORM operator_rules PREPEND ${PROJECT_SOURCE_DIR}/actors/admin/)
target_sources(simulation PRIVATE ${operator_rules})
target_link_libraries(simulation PRIVATE nlohmann_json::nlohmann_json signet_decisions simulation_bank_schema bot_saga_objects signet_bot_witness Lmdb::Lmdb signet_flags)
signet_compile_by_room(simulation)
target_compile_options(simulation PRIVATE $<$<CONFIG:Dev>:-O1>)

# The slice that every run of the tests takes; campaigns of more seeds: tests/simulation/run, tools/test sim.
set(seeds 100)
set(same 10)
if(SIGNET_SANITIZE)
  set(seeds 40)
  set(same 5)
endif()
signet_add_test(NAME simulation_seeds COMMAND simulation --seeds 1..${seeds})
set_tests_properties(simulation_seeds PROPERTIES COST 100)
# Each of these has once found something: a proposal appended twice, a member fenced for a term that it had never shown, a
# position or an assignment lost for ever, an alarm about a leadership that was over, one by a leadership that was over, a
# leader that fell silent while a change of the members waited for a hand-over, a batch that overtook another, a level that never
# rose, a cluster that grew too early, a session that was present and had no subscriptions, a member that had room again and was sent
# nothing, a removal that held up the recoveries it was waiting for, a displaced runner that started a step, a call that had paid and
# was refused after an upgrade, a schedule that destroyed a majority of the disks between a restore and the first start, a dead letter that
# ran forward after its cancellation had failed, a step that ran out of retries during an upgrade, a displaced runner that sent a request
# again from another release, a sleep that ended early under a new leader.
signet_add_test(NAME simulation_kept_seeds COMMAND simulation --list 5,15,30,32,60,89,143,151,202,255,445,552,806,990,1111,1634,1755,2163,3509,7054,9130,10543,13808,25253,27279,41051,201178,156739547)
signet_add_test(NAME simulation_a_run_is_a_function_of_its_seed COMMAND simulation --same 1..${same})
signet_add_test(NAME simulation_scenarios COMMAND simulation --scenarios)
set_tests_properties(simulation_seeds simulation_kept_seeds simulation_a_run_is_a_function_of_its_seed simulation_scenarios PROPERTIES TIMEOUT 600)

# A harness that cannot catch a known bug is broken.
if(NOT SIGNET_SANITIZE)
  signet_add_test(NAME simulation_catches_known_bugs COMMAND simulation --known-bugs)
  set_tests_properties(simulation_catches_known_bugs PROPERTIES TIMEOUT 1800 COST 150)
  signet_add_test(NAME simulation_more_seeds COMMAND simulation --seeds 101..160)
  signet_only_in_ci(simulation_catches_known_bugs simulation_more_seeds)
endif()
