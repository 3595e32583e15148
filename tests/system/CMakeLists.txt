# System tests: real node processes, judged from outside by programs that share no code with them. `ctest -L system`.
# Every one takes free ports of loopback and a directory of its own, so they may run side by side.
function(signet_system_test name seconds)
  cmake_parse_arguments(PARSE_ARGV 2 test "" "" "COMMAND")
  math(EXPR seconds "${seconds} * ${timeout_factor}")
  signet_add_test(NAME system_${name} COMMAND ${test_COMMAND})
  set_tests_properties(system_${name} PROPERTIES LABELS system TIMEOUT ${seconds}
    ENVIRONMENT "SIGNET_BINARY=$<TARGET_FILE:signet>")
endfunction()

# system/ROOM/test_NAME.py becomes the test system_NAME.
function(signet_python_test room name seconds)
  signet_system_test(${name} ${seconds}
    COMMAND "${SIGNET_TEST_PYTHON}" -m tests.system.${room}.test_${name})
endfunction()

# kill -9 under load; tests/system/kill/run --cycles 100 is the long form.
signet_python_test(chaos check 60)
signet_python_test(chaos harness 60)
# Real nodes in namespaces of their own, killed, cut off, with a full disk and a wrong clock. Each fault runs once.
set(histories "${SIGNET_TEST_PYTHON}" "${PROJECT_SOURCE_DIR}/tools/chaos/product" --workloads histories --nodes 3 --people 2)
if(NOT SIGNET_SANITIZE)
  signet_system_test(chaos 600 COMMAND ${histories} --seed 1 --retention on --rounds 14 --operations
    kill:one kill:leader kill:minority kill:majority kill:all kill:storm partition:isolate_leader partition:split_leader_in_minority
    pause full_disk clock_jump:cluster_time recover_node:lost fence:rolled_back fence:diverged)
  # It starts first. Later, two slots are seldom free at once, and it would run alone at the end.
  set_tests_properties(system_chaos PROPERTIES PROCESSORS 2 COST 2000)
  set_property(TEST system_chaos APPEND PROPERTY ENVIRONMENT "SIGNET_SPOIL=$<TARGET_FILE:chaos_spoil>")
endif()
# Bits flip in the stores of running nodes, which heal by themselves. The long form: --rounds 70.
signet_system_test(healing 240 COMMAND ${histories} --seed 5 --retention off --rounds 4 --operations damage_store)
# For tools/chaos: spoils the store of a stopped node in a way that only its peers can notice.
add_executable(chaos_spoil chaos/spoil.cpp)
target_link_libraries(chaos_spoil PRIVATE signet_storage signet_flags)
signet_system_test(kill 600 COMMAND "${SIGNET_TEST_PYTHON}" "${CMAKE_CURRENT_SOURCE_DIR}/kill/run" --cycles 10 --seed 1)

# A client written from docs/protocol.md alone, in another language.
signet_python_test(client login 240)
signet_python_test(client messages 240)
signet_python_test(client identities 120)
signet_python_test(client delivery 240)
signet_python_test(client limits 400)
signet_python_test(client habits 200)
signet_python_test(client proofs 240)
signet_python_test(client watching 240)
set_property(TEST system_watching APPEND PROPERTY ENVIRONMENT "SIGNET_MENACE=$<TARGET_FILE:menace>")

# mosquitto_pub and mosquitto_sub, Paho for Python, MQTT.js over WebSocket.
signet_python_test(stock stock 400)
set_tests_properties(system_stock PROPERTIES FIXTURES_REQUIRED javascript_packages)

# The client library for JavaScript: by itself, and against a real node. Its npm packages are installed in its own directory.
set(javascript_tests "${PROJECT_SOURCE_DIR}/clients/javascript/tests/run")
signet_add_test(NAME javascript_packages COMMAND "${javascript_tests}" packages)
set_tests_properties(javascript_packages PROPERTIES FIXTURES_SETUP javascript_packages TIMEOUT 240)
signet_add_test(NAME javascript COMMAND "${javascript_tests}" unit)
signet_system_test(javascript 300 COMMAND "${javascript_tests}" system)
signet_python_test(cluster javascript_cluster 120)
# Where there is a browser; `tools/test browser` installs one.
signet_system_test(javascript_browser 180 COMMAND "${javascript_tests}" browser)
set_tests_properties(system_javascript_browser PROPERTIES SKIP_RETURN_CODE 77)
signet_only_in_ci(system_javascript_browser)
foreach(name IN ITEMS tabs messenger-page)
  signet_system_test(javascript_browser_${name} 600 COMMAND "${javascript_tests}" browser ${name})
  set_tests_properties(system_javascript_browser_${name} PROPERTIES SKIP_RETURN_CODE 77 FIXTURES_REQUIRED javascript_packages)
  signet_only_in_ci(system_javascript_browser_${name})
endforeach()
set_tests_properties(javascript system_javascript system_javascript_cluster system_javascript_browser PROPERTIES FIXTURES_REQUIRED javascript_packages)

# The installed client library for C++. Its programs are built without sanitizers, so they cannot link such a build.
if(NOT SIGNET_SANITIZE)
  signet_python_test(cpp_client cpp_client 600)
  set_property(TEST system_cpp_client APPEND PROPERTY ENVIRONMENT "SIGNET_BUILD=${PROJECT_BINARY_DIR}")
endif()

# Private messages.
signet_system_test(javascript_private 300 COMMAND "${javascript_tests}" system private)
signet_python_test(private private 400)
signet_python_test(private rotation 240)
signet_python_test(private messenger 400)
set_tests_properties(system_messenger PROPERTIES SKIP_RETURN_CODE 77)
signet_only_in_ci(system_messenger)
set_tests_properties(system_javascript_private system_private system_rotation system_messenger PROPERTIES FIXTURES_REQUIRED javascript_packages)

signet_system_test(javascript_queries 120 COMMAND "${javascript_tests}" system queries)
set_tests_properties(system_javascript_queries PROPERTIES FIXTURES_REQUIRED javascript_packages)
signet_system_test(javascript_request_cost 120 COMMAND "${javascript_tests}" system request-cost)
set_tests_properties(system_javascript_request_cost PROPERTIES FIXTURES_REQUIRED javascript_packages)

# Devices over time. `tools/test lifecycle` is the long form of the simulation.
foreach(name IN ITEMS admins app-support conversion devices dropped-notes early-handover interrupted-joins key-requests late-keys lifetimes lost-connections outcomes own-copies own-unsends paged push records recovery-restore repeated-posts restore reused-numbers room-removal sharing)
  signet_system_test(javascript_${name} 900 COMMAND "${javascript_tests}" system ${name})
  set_tests_properties(system_javascript_${name} PROPERTIES FIXTURES_REQUIRED javascript_packages)
endforeach()
signet_system_test(javascript_lifecycle 900 COMMAND "${javascript_tests}" lifecycle --from 1 --seeds 1)
set_tests_properties(system_javascript_lifecycle PROPERTIES FIXTURES_REQUIRED javascript_packages COST 120)

# Files, objects and thin links.
signet_python_test(files files 300)
signet_python_test(files transfers 400)
signet_python_test(files changing_file 120)
signet_python_test(files file_inventory 400)
if(SIGNET_TEST_HOOKS)
  signet_python_test(files file_faults 300)
endif()
signet_system_test(javascript_files 300 COMMAND "${javascript_tests}" system files)
signet_system_test(javascript_thin 400 COMMAND "${javascript_tests}" system thin)
set_tests_properties(system_javascript_files system_javascript_thin PROPERTIES FIXTURES_REQUIRED javascript_packages)

# The gateway: unmodified MQTT and HTTP clients.
foreach(name IN ITEMS access actors clients commands conformance credentials delivery devices failover firmware fleet hooks http idle in_cluster isolation kills mqtt removals sessions subjects takeover thermostat topics)
  signet_python_test(gateway gateway_${name} 240)
endforeach()
set_tests_properties(system_gateway_clients system_gateway_kills system_gateway_removals PROPERTIES FIXTURES_REQUIRED javascript_packages)
if(SIGNET_TEST_HOOKS)
  signet_python_test(gateway gateway_faults 300)
  set_tests_properties(system_gateway_faults PROPERTIES COST 50)
  signet_python_test(gateway gateway_exactly_once 240)
  signet_python_test(gateway gateway_wills 240)
endif()

# Data stays safe where features meet.
signet_python_test(operation stale_restore 400)
signet_python_test(operation stale_keys 300)
signet_python_test(operation truthful_commands 300)
signet_python_test(cluster deleted_stays 500)
signet_python_test(cluster as_deployed 240)
set_tests_properties(system_stale_restore system_stale_keys PROPERTIES FIXTURES_REQUIRED javascript_packages)
# A slice of the whole-product test; `tools/test product` is the long form.
if(NOT SIGNET_SANITIZE)
  set(product "${SIGNET_TEST_PYTHON}" "${PROJECT_SOURCE_DIR}/tools/chaos/product" --nodes 3 --all-workloads --storage disk)
  # This seed draws the operations in the order in which they are listed.
  signet_system_test(product 900 COMMAND ${product} --seed 3 --rounds 4 --operations backup erase_person restore replace_node:alive)
  signet_system_test(product_longer 900 COMMAND ${product} --seed 1 --rounds 8
    --operations backup restore erase_person retention replace_node:alive pause partition:isolate_leader unsend)
  set_tests_properties(system_product system_product_longer PROPERTIES FIXTURES_REQUIRED javascript_packages COST 120)
  signet_only_in_full_run(system_product_longer)
endif()

# A node that lies, and every client that ships: a slice of the table; test_lies.py --all is the whole.
signet_python_test(trust lies 240)
add_executable(cpp_client_driver cpp_client/programs/driver/main.cpp)
target_include_directories(cpp_client_driver PRIVATE "${PROJECT_SOURCE_DIR}/clients/cpp")
target_link_libraries(cpp_client_driver PRIVATE signet_client signet_flags)
set_tests_properties(system_lies PROPERTIES FIXTURES_REQUIRED javascript_packages)

# What earlier releases have stored.
signet_python_test(released released 240)
foreach(name IN ITEMS bots bucket clients formats gateway stores)
  signet_python_test(released released_${name} 120)
endforeach()
set_tests_properties(system_released system_released_clients PROPERTIES FIXTURES_REQUIRED javascript_packages)

# Bytes before login, on raw sockets.
signet_python_test(wire wire 240)

# Three nodes in processes of their own.
signet_python_test(cluster cluster 300)
signet_python_test(cluster roster 300)
signet_python_test(cluster retention 400)
if(SIGNET_TEST_HOOKS)
  signet_python_test(cluster beginning 600)
  signet_python_test(cluster large_stores 400)
  signet_python_test(cluster commit_path 200)
endif()
signet_python_test(cluster damage 200)
signet_python_test(cluster read_your_writes 200)
signet_python_test(cluster sessions 400)
signet_python_test(cluster cluster_watching 200)

# The README and the tutorials, as written. An SDK that was built with sanitizers does not link into a reader's bot.
signet_python_test(operation tutorials 600)
set_tests_properties(system_tutorials PROPERTIES FIXTURES_REQUIRED javascript_packages)
if(NOT SIGNET_SANITIZE)
  set_property(TEST system_tutorials APPEND PROPERTY ENVIRONMENT "SIGNET_BUILD=${PROJECT_BINARY_DIR}")
endif()
# The shipped cluster.conf.
signet_python_test(operation operation 240)
# What an operator reads over HTTP, and how he changes the members of a cluster.
signet_python_test(operation admin 120)
signet_python_test(operation admin_api 120)
if(SIGNET_TEST_HOOKS)
  signet_python_test(operation supervision 400)
  signet_python_test(operation build_kinds 120)
endif()
signet_python_test(operation console 120)
set_property(TEST system_console APPEND PROPERTY ENVIRONMENT "SIGNET_BOTS=${PROJECT_BINARY_DIR}/bots")
# Where there is a browser; `tools/test browser` installs one.
signet_python_test(operation console_page 120)
set_tests_properties(system_console_page PROPERTIES SKIP_RETURN_CODE 77)
signet_only_in_ci(system_console_page)
signet_python_test(operation invocation_commands 240)
signet_python_test(bots repairs 240)
signet_python_test(bots remote 240)
foreach(name IN ITEMS console_invocations span_export)
  signet_python_test(operation ${name} 180)
  set_tests_properties(system_${name} PROPERTIES SKIP_RETURN_CODE 77)
  signet_only_in_ci(system_${name})
endforeach()
signet_python_test(operation members 300)
signet_python_test(operation backup 300)
signet_python_test(operation restore_hold 300)
signet_python_test(operation continuous_backup 300)
signet_python_test(operation replayed_segments 300)
signet_python_test(operation restored_revocations 300)
signet_python_test(operation restored_clients 300)
set_property(TEST system_restored_clients APPEND PROPERTY ENVIRONMENT "SIGNET_BUILD=${PROJECT_BINARY_DIR}")
signet_python_test(bucket bucket 400)
signet_python_test(bucket bucket_faults 400)
signet_python_test(bucket bucket_mistakes 200)
signet_python_test(bucket file_bucket 400)
signet_python_test(bucket file_bucket_faults 400)
signet_python_test(bucket file_bucket_recovery 400)
signet_python_test(bucket disaster 400)
signet_python_test(bucket joining 400)
signet_python_test(bucket newest_data 400)
signet_python_test(bucket two_histories 300)
signet_python_test(bucket recovery_record 300)
signet_python_test(bucket providers 400)
signet_python_test(operation doctor 120)
signet_python_test(operation clock 120)
signet_python_test(operation workers 120)
if(NOT SIGNET_SANITIZE)
  signet_python_test(operation debian_packages 300)
  signet_python_test(operation installing 600)
  set_property(TEST system_debian_packages system_installing APPEND PROPERTY ENVIRONMENT "SIGNET_BUILD=${PROJECT_BINARY_DIR}")
  signet_only_in_full_run(system_debian_packages system_installing)
endif()
signet_python_test(operation encryption 300)
signet_python_test(operation settings 200)
signet_python_test(operation typed_input 120)
signet_python_test(operation streaming_commands 240)
signet_python_test(operation command_guidance 240)
set_property(TEST system_command_guidance APPEND PROPERTY ENVIRONMENT "SIGNET_BUILD=${PROJECT_BINARY_DIR}")
signet_python_test(operation reference 120)
signet_python_test(operation room 400)
signet_python_test(operation row_keys 120)
signet_python_test(operation runbook 200)
signet_python_test(operation around 240)
signet_python_test(operation machines 200)
set_tests_properties(system_machines PROPERTIES SKIP_RETURN_CODE 77)
set_tests_properties(system_around system_retention system_roster PROPERTIES FIXTURES_REQUIRED javascript_packages)
signet_system_test(cluster_demo 300 COMMAND "${PROJECT_SOURCE_DIR}/tools/cluster" demo)
set_tests_properties(system_cluster_demo PROPERTIES RESOURCE_LOCK ports_of_tools_cluster)

# The default run shortens some periods and limits of the product. CI also runs these cases with the real ones.
signet_system_test(real_limits 900 COMMAND "${SIGNET_TEST_PYTHON}" -m unittest
  tests.system.gateway.test_gateway_idle.IdleInbox
  tests.system.gateway.test_gateway_delivery.Delivery.test_neither_unwanted_messages_nor_an_absent_reader_stop_the_others
  tests.system.bucket.test_disaster.Disaster.test_three_nodes_and_a_bucket)
set_property(TEST system_real_limits APPEND PROPERTY ENVIRONMENT_MODIFICATION SIGNET_SMALL_SCALE=unset:)
signet_only_in_ci(system_real_limits)

# The longest ones begin first, so that none of them is left alone at the end.
set_tests_properties(javascript_packages system_limits system_javascript_thin system_messenger system_real_limits
  system_javascript_restore PROPERTIES COST 120)
set_tests_properties(system_retention system_file_inventory system_room system_tutorials system_watching system_bucket system_roster
  system_newest_data system_stale_restore system_disaster system_recovery_record system_gateway_failover
  system_javascript_admins system_javascript_repeated-posts system_javascript_recovery-restore system_javascript_room-removal
  system_javascript_lifetimes PROPERTIES COST 50)
if(NOT SIGNET_SANITIZE)
  set_tests_properties(system_installing system_cpp_client system_debian_packages PROPERTIES COST 80)
endif()
