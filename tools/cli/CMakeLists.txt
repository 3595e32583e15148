file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cpp)
list(REMOVE_ITEM sources ${CMAKE_CURRENT_SOURCE_DIR}/main.cpp)

# The engine of the test environments, which is optimised even in a quick build.
file(GLOB world CONFIGURE_DEPENDS world/*.cpp)
list(REMOVE_ITEM sources ${world})
add_library(signet_world STATIC ${world})
target_link_libraries(signet_world PRIVATE signet_actors CURL::libcurl signet_flags)
signet_compile_by_room(signet_world)

# The Python module and its bytecode, for bots/python_packaging.cpp.
set(python ${PROJECT_SOURCE_DIR}/bots/python)
set(embed ${CMAKE_CURRENT_SOURCE_DIR}/bots/embed_python_module.py)
set(embedded ${PROJECT_BINARY_DIR}/embedded/python_module.inc)
file(GLOB module_sources CONFIGURE_DEPENDS ${python}/signet_bot/*.py)
file(MAKE_DIRECTORY ${PROJECT_BINARY_DIR}/embedded)
add_custom_command(OUTPUT ${embedded}
  COMMAND ${SIGNET_PYTHON} -I ${embed} ${embedded} ${python} ${module_sources}
  DEPENDS ${embed} ${module_sources} ${SIGNET_PYTHON} VERBATIM)
add_custom_target(signet_cli_python DEPENDS ${embedded})

add_library(signet_cli STATIC ${sources})
add_dependencies(signet_cli signet_cli_python)
target_include_directories(signet_cli PRIVATE "${PROJECT_BINARY_DIR}")
target_link_libraries(signet_cli PUBLIC signet_gateway CLI11::CLI11 PRIVATE signet_flags)

signet_compile_by_room(signet_cli)
signet_merge_directories(signet_cli cli backup bench bots doctor gateway messages node)
signet_merge_directories(signet_cli setup)
