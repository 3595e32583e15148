file(GLOB schemas CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/schema/*.capnp)
signet_compile_schemas(schema_sources ${schemas})
add_library(signet_schema STATIC ${schema_sources})
target_include_directories(signet_schema PUBLIC "${PROJECT_BINARY_DIR}/schema" "${PROJECT_SOURCE_DIR}/cmake/include")
target_link_libraries(signet_schema PUBLIC CapnProto::capnp)
target_compile_options(signet_schema PRIVATE -ffile-prefix-map=${PROJECT_SOURCE_DIR}=.)  # as signet_flags: the same bytes wherever it is built

file(GLOB sources CONFIGURE_DEPENDS *.cpp entries/*.cpp envelope/*.cpp util/*.cpp)
list(REMOVE_ITEM sources "${CMAKE_CURRENT_SOURCE_DIR}/bytes.cpp")  # the SDK builds it
add_library(signet_messages STATIC ${sources})
target_link_libraries(signet_messages PUBLIC signet_bytes signet_schema nlohmann_json::nlohmann_json Sodium::Sodium
  PRIVATE OpenSSL::Crypto Unistring::Unistring signet_flags)

file(GLOB mqtt_sources CONFIGURE_DEPENDS mqtt/*.cpp)
if(mqtt_sources)
  add_library(signet_mqtt STATIC ${mqtt_sources})
  target_link_libraries(signet_mqtt PUBLIC signet_messages PRIVATE signet_flags)
endif()

signet_compile_by_room(signet_messages signet_mqtt)
signet_merge_directories(signet_messages envelope util)
signet_merge_directories(signet_messages entries messages)
