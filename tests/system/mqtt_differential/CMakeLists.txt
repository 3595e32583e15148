# Run by tests/system/mqtt_differential/run, which needs Node and npm; no part of the unit tests.
add_executable(mqtt_differential packets.cpp)
target_link_libraries(mqtt_differential PRIVATE signet_mqtt nlohmann_json::nlohmann_json signet_flags)
