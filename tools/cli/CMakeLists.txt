file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cpp)
list(REMOVE_ITEM sources ${CMAKE_CURRENT_SOURCE_DIR}/main.cpp)
signet_embed_texts(embedded ${PROJECT_SOURCE_DIR}/bots/python/signet_bot.py)
add_library(signet_cli STATIC ${sources} ${embedded})
target_include_directories(signet_cli PRIVATE "${PROJECT_BINARY_DIR}")
target_link_libraries(signet_cli PUBLIC signet_gateway CLI11::CLI11 PRIVATE signet_flags)

signet_compile_by_room(signet_cli)
