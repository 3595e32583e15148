file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cpp)
list(REMOVE_ITEM sources ${CMAKE_CURRENT_SOURCE_DIR}/main.cpp)

# The sources of the Python module, as initializers of {path, text}: bots/python_packaging.cpp.
set(python ${PROJECT_SOURCE_DIR}/bots/python)
file(GLOB module_sources CONFIGURE_DEPENDS ${python}/signet_bot*.py ${python}/signet_bot/*.py)
set(initializers)
foreach(source IN LISTS module_sources)
  file(RELATIVE_PATH path ${python} ${source})
  string(APPEND initializers "{\"${path}\",\n#include \"embedded/bots/python/${path}.inc\"\n},\n")
endforeach()
file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/embedded/python_module_sources.inc CONTENT "${initializers}")

add_library(signet_cli STATIC ${sources})
signet_embed_texts(signet_cli ${module_sources})
target_include_directories(signet_cli PRIVATE "${PROJECT_BINARY_DIR}")
target_link_libraries(signet_cli PUBLIC signet_gateway CLI11::CLI11 PRIVATE signet_flags)

signet_compile_by_room(signet_cli)
signet_merge_directories(signet_cli cli backup bench bots doctor gateway messages node)
signet_merge_directories(signet_cli setup)
