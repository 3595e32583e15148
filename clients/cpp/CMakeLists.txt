# signet_client: the client library. It must not link storage or actors. Only signet/client.hpp is installed; the command line also
# uses the other headers.
file(GLOB sources CONFIGURE_DEPENDS *.cpp)
add_library(signet_client STATIC ${sources})
target_link_libraries(signet_client PUBLIC signet_mqtt PRIVATE Boost::headers OpenSSL::SSL Threads::Threads signet_flags)

signet_compile_by_room(signet_client)
set_source_files_properties(websocket_transport.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)  # shares little, and takes long
