# signet_bytes: all that the SDK has of messages/.
add_library(signet_bytes STATIC ${PROJECT_SOURCE_DIR}/messages/bytes.cpp)
target_include_directories(signet_bytes PUBLIC $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}> $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/cmake/include>)
target_link_libraries(signet_bytes PRIVATE $<BUILD_INTERFACE:signet_flags>
  PUBLIC $<IF:$<BOOL:$<TARGET_PROPERTY:SIGNET_ONE_FILE>>,BotArchives::BotArchives,Sodium::Sodium>)
target_compile_features(signet_bytes PUBLIC cxx_std_23)

# signet_bot_turn: turns as data and as JSON lines; the node and every C++ bot use it.
add_library(signet_bot_turn STATIC turn.cpp difference.cpp turn_json.cpp manifest_json.cpp json_fields.cpp actor_json.cpp actor_rules.cpp
  client_rules.cpp journal_json.cpp checkpoint_lines.cpp invocation_rules.cpp step_rules.cpp schedule_rules.cpp cron_rule.cpp)
target_include_directories(signet_bot_turn PUBLIC $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}>)
target_link_libraries(signet_bot_turn PUBLIC signet_bytes
  PRIVATE $<BUILD_INTERFACE:nlohmann_json::nlohmann_json> $<BUILD_INTERFACE:signet_flags>)

# signet_schedules: the times of recurring timers. Only the node links it, so bots do not need CCTZ.
if(PROJECT_IS_TOP_LEVEL)
  find_package(Cctz REQUIRED)
  add_library(signet_schedules STATIC schedule.cpp time_zone.cpp)
  target_link_libraries(signet_schedules PUBLIC signet_bot_turn Cctz::Cctz PRIVATE signet_flags)
  signet_compile_by_room(signet_schedules)
endif()

# signet_bot: what a bot is written against.
signet_compile_schemas(schemas ${CMAKE_CURRENT_SOURCE_DIR}/signet/dialogue.capnp ${CMAKE_CURRENT_SOURCE_DIR}/kept.capnp)
set_source_files_properties(${schemas} PROPERTIES COMPILE_OPTIONS -w)  # not our writing
add_library(signet_bot STATIC program.cpp context.cpp course.cpp dialogue.cpp state.cpp objects.cpp randomness.cpp
  run.cpp calls.cpp journal.cpp attachments.cpp table.cpp shapes.cpp unwitnessed.cpp waits.cpp wait_group.cpp requests.cpp query.cpp
  effects.cpp steps.cpp group_members.cpp tell_many.cpp handler_store.cpp recorded_settings.cpp equal_values.cpp
  clients.cpp diagnostics.cpp kept_handler.cpp callers.cpp turn_limits.cpp turn_values.cpp endings.cpp signals.cpp ${schemas})
target_include_directories(signet_bot PUBLIC $<BUILD_INTERFACE:${PROJECT_BINARY_DIR}/schema/bots/sdk>)
target_link_libraries(signet_bot PUBLIC signet_bot_turn
  PRIVATE $<BUILD_INTERFACE:nlohmann_json::nlohmann_json> $<BUILD_INTERFACE:signet_flags>)
# A bot is one file and takes these in; a node and the tests share them with everything else.
target_link_libraries(signet_bot PUBLIC
  $<IF:$<BOOL:$<TARGET_PROPERTY:SIGNET_ONE_FILE>>,BotArchives::BotArchives,CapnProto::capnp-json$<SEMICOLON>CapnProto::capnp$<SEMICOLON>Sodium::Sodium>)
add_library(Signet::bot ALIAS signet_bot)

# signet_bot_witness: stands in front of clocks and random sources. For programs and tests of bots, not for a node.
add_library(signet_bot_witness STATIC witness.cpp witness_renamed.cpp)
target_link_libraries(signet_bot_witness PUBLIC signet_bot PRIVATE $<BUILD_INTERFACE:signet_flags>)
foreach(source rand random srand srandom __cxa_guard_acquire __cxa_guard_release __cxa_guard_abort _ZNSt13random_device9_M_getvalEv
    _ZNSt13random_device7_M_initERKNSt7__cxx1112basic_stringIcSt11char_traitsIcESaIcEEE)  # see witness_renamed.cpp
  target_link_options(signet_bot_witness INTERFACE LINKER:--wrap=${source})
endforeach()
# A libstdc++ that was built for an older C library refers to these weakly, which takes nothing from an archive. A static program would
# find them null: its threads would not start, and its exit would crash.
foreach(function IN ITEMS __pthread_key_create pthread_cond_broadcast pthread_cond_destroy pthread_cond_signal pthread_cond_wait pthread_create
    pthread_detach pthread_getspecific pthread_join pthread_key_create pthread_key_delete pthread_mutex_lock pthread_mutex_unlock pthread_once
    pthread_rwlock_rdlock pthread_rwlock_unlock pthread_rwlock_wrlock pthread_setspecific sched_yield strfromf128 strtof128)
  target_link_options(signet_bot_witness INTERFACE LINKER:--undefined=${function})
endforeach()
add_library(Signet::bot_witness ALIAS signet_bot_witness)

# signet_bot_main: makes a file with a SIGNET_BOT a program.
add_library(signet_bot_main STATIC program/main.cpp program/serve.cpp program/step_threads.cpp program/node_sockets.cpp program/last_words.cpp)
target_link_libraries(signet_bot_main PUBLIC signet_bot_witness Threads::Threads PRIVATE $<BUILD_INTERFACE:signet_flags>)
add_library(Signet::bot_main ALIAS signet_bot_main)

# signet_bot_module: makes it a shared object that a node loads.
add_library(signet_bot_module STATIC module.cpp module_clock.cpp witness.cpp witness_renamed.cpp)
target_compile_definitions(signet_bot_module PRIVATE SIGNET_IN_MODULE)
target_link_options(signet_bot_module INTERFACE $<TARGET_PROPERTY:signet_bot_witness,INTERFACE_LINK_OPTIONS>)
target_link_libraries(signet_bot_module PUBLIC signet_bot PRIVATE $<BUILD_INTERFACE:signet_flags>)
add_library(Signet::bot_module ALIAS signet_bot_module)

signet_compile_by_room(signet_bot_turn signet_bot signet_bot_main)
