# signet_gateway: a library of its own, because a node must not link the client library.
file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cpp)
add_library(signet_gateway STATIC ${sources})
signet_embed_texts(signet_gateway ${CMAKE_CURRENT_SOURCE_DIR}/http/openapi.json)
target_include_directories(signet_gateway PRIVATE "${PROJECT_BINARY_DIR}")
target_link_libraries(signet_gateway PUBLIC signet_actors signet_client PRIVATE PrometheusCore::core signet_flags)

signet_compile_by_room(signet_gateway)
signet_merge_directories(signet_gateway gateway http service)
signet_merge_directories(signet_gateway replication link)
signet_merge_directories(signet_gateway core accounts broker relay runtime store topics)
