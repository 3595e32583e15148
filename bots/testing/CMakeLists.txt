# signet_testing: a world without a node, for tests of bots with any framework or none.
add_library(signet_testing STATIC world.cpp engine.cpp environment.cpp replay.cpp capture.cpp)
target_include_directories(signet_testing PUBLIC $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}>)
target_link_libraries(signet_testing PUBLIC signet_bot_witness PRIVATE $<BUILD_INTERFACE:nlohmann_json::nlohmann_json> $<BUILD_INTERFACE:signet_flags>)
add_library(Signet::testing ALIAS signet_testing)

signet_optimise_for_size(signet_testing)
signet_compile_by_room(signet_testing)
