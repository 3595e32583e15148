file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cpp)
list(REMOVE_ITEM sources ${CMAKE_CURRENT_SOURCE_DIR}/main.cpp)
add_library(signet_cli STATIC ${sources})
target_link_libraries(signet_cli PUBLIC signet_actors CLI11::CLI11 PRIVATE signet_flags)
