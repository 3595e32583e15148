# signet_gateway: a library of its own, because a node must not link the client library.
file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cpp)
signet_embed_texts(embedded ${CMAKE_CURRENT_SOURCE_DIR}/http/openapi.json)
add_library(signet_gateway STATIC ${sources} ${embedded})
target_include_directories(signet_gateway PRIVATE "${PROJECT_BINARY_DIR}")
target_link_libraries(signet_gateway PUBLIC signet_actors signet_client PRIVATE PrometheusCore::core CURL::libcurl signet_flags)

signet_compile_by_room(signet_gateway)
