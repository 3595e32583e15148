file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cpp ${PROJECT_SOURCE_DIR}/clients/cpp/*.cpp)
list(REMOVE_ITEM sources ${CMAKE_CURRENT_SOURCE_DIR}/main.cpp)
signet_embed_texts(embedded ${PROJECT_SOURCE_DIR}/bots/python/signet_bot.py)
add_library(signet_cli STATIC ${sources} ${embedded})
target_include_directories(signet_cli PRIVATE "${PROJECT_BINARY_DIR}")
target_link_libraries(signet_cli PUBLIC signet_actors CLI11::CLI11 PRIVATE signet_flags)

signet_compile_by_room(signet_cli)
set_source_files_properties(${PROJECT_SOURCE_DIR}/clients/cpp/transport.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)  # shares little, and takes long
