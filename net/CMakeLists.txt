# signet_net: the rules for HTTP and the set-up of libcurl that the node and the gateway share.
file(GLOB sources CONFIGURE_DEPENDS *.cpp)
add_library(signet_net STATIC ${sources})
target_link_libraries(signet_net PUBLIC signet_messages CURL::libcurl PRIVATE signet_flags)

signet_compile_by_room(signet_net)
