file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cpp)
file(GLOB console CONFIGURE_DEPENDS admin/console/*)
# What actors decide, without actors: plain C++, which the simulator runs in virtual time (tests/simulation).
set(decisions
  bots/bot_core.cpp bots/stored_bot.cpp bots/queries/query_rules.cpp requests/request_progress.cpp clock/judged_clock.cpp
  requests/client_access.cpp
  delivery/puller.cpp session/window.cpp fanout/news.cpp sender/lane_gate.cpp
  session/admission.cpp session/core.cpp session/core_attached.cpp session/core_handshake.cpp session/inbound.cpp session/inbox_book.cpp
  session/core_flow.cpp session/login.cpp session/mqtt_rules.cpp session/parking.cpp session/payloads.cpp session/proof.cpp session/signatures.cpp session/state.cpp
  session/stored_reads.cpp delivery/unwritten.cpp supervision/backoff.cpp)
list(TRANSFORM decisions PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)
file(GLOB scheduling CONFIGURE_DEPENDS bots/records/*.cpp bots/scheduler/*.cpp bots/dispatch/*.cpp)
list(APPEND decisions ${scheduling})
list(REMOVE_ITEM sources ${decisions})
add_library(signet_decisions OBJECT ${decisions})
target_link_libraries(signet_decisions PUBLIC signet_storage signet_mqtt signet_bot_turn signet_schedules PRIVATE nlohmann_json::nlohmann_json signet_flags)
# The start of a node, its admin API and its background jobs.
set(upkeep_directories admin clock healing retention sealing supervision)
list(TRANSFORM upkeep_directories APPEND /*.cpp OUTPUT_VARIABLE patterns)
file(GLOB upkeep CONFIGURE_DEPENDS *.cpp ${patterns})
list(REMOVE_ITEM upkeep ${decisions})
list(REMOVE_ITEM sources ${upkeep})
add_library(signet_upkeep OBJECT ${upkeep})
signet_embed_texts(signet_upkeep ${console})
signet_optimise_for_size(signet_upkeep)

add_library(signet_actors STATIC ${sources} $<TARGET_OBJECTS:signet_decisions> $<TARGET_OBJECTS:signet_upkeep>)
foreach(target IN ITEMS signet_upkeep signet_actors)
  target_include_directories(${target} PRIVATE "${PROJECT_BINARY_DIR}")
  target_link_libraries(${target} PUBLIC signet_setup signet_mqtt signet_bot_turn signet_schedules signet_bot_echo CAF::core OpenSSL::SSL Boost::system
    spdlog::spdlog nlohmann_json::nlohmann_json PRIVATE PrometheusCore::core Seccomp::Seccomp CURL::libcurl signet_flags)
endforeach()

signet_compile_by_room(signet_decisions signet_upkeep signet_actors)
signet_merge_directories(signet_decisions session clock delivery fanout replica requests sender supervision)
signet_merge_directories(signet_decisions bots dispatch queries records scheduler)
signet_merge_directories(signet_upkeep actors ${upkeep_directories})
signet_merge_directories(signet_actors bots bridge files hosting http listeners process queries requests sandbox security)
signet_merge_directories(signet_actors session delivery fanout links push replica sender tracing)
signet_precompile(signet_decisions capnp/message.h nlohmann/json.hpp expected)
foreach(target IN ITEMS signet_upkeep signet_actors)
  signet_precompile(${target} caf/actor_system.hpp caf/event_based_actor.hpp caf/scoped_actor.hpp caf/send.hpp caf/stateful_actor.hpp
    caf/typed_event_based_actor.hpp capnp/message.h nlohmann/json.hpp spdlog/spdlog.h expected)
endforeach()
