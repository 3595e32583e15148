# signet_compile_by_room(TARGET...): the C++ sources of one folder are compiled as one file, so the headers of CAF, Boost and JSON are read
# once for all of them. The price: what is private to a source needs a name of its own within its folder.
# -DSIGNET_BY_ROOM=OFF compiles each source alone: slower as a whole, quicker after a change of one, and what editors and linters want.
option(SIGNET_BY_ROOM "Compile the sources of a folder together" ON)
function(signet_compile_by_room)
  foreach(target IN LISTS ARGN)
    set_target_properties(${target} PROPERTIES UNITY_BUILD ${SIGNET_BY_ROOM} UNITY_BUILD_MODE GROUP)
    # GCC takes a source that is included for a header.
    target_compile_options(${target} PRIVATE $<$<COMPILE_LANG_AND_ID:CXX,GNU>:-Wno-subobject-linkage>)
    get_target_property(sources ${target} SOURCES)
    list(FILTER sources INCLUDE REGEX "\\.cpp$")
    foreach(source IN LISTS sources)
      get_filename_component(path "${source}" ABSOLUTE)
      cmake_path(GET path PARENT_PATH folder)
      cmake_path(GET folder FILENAME room)
      set_source_files_properties("${source}" PROPERTIES UNITY_GROUP "${room}")
    endforeach()
  endforeach()
endfunction()

# signet_merge_directories(TARGET DIRECTORY...): compiles these directories of a target as one file, so that the templates which they share
# are instantiated once. Their private names must differ. Sanitizer builds keep one file for each directory, to limit memory.
function(signet_merge_directories target first)
  if(SIGNET_SANITIZE)
    return()
  endif()
  set_target_properties(${target} PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)  # a few files gain nothing from them, and ccache cannot store them
  get_target_property(sources ${target} SOURCES)
  list(FILTER sources INCLUDE REGEX "\\.cpp$")
  foreach(source IN LISTS sources)
    get_source_file_property(directory "${source}" UNITY_GROUP)
    if(directory IN_LIST ARGN)
      set_source_files_properties("${source}" PROPERTIES UNITY_GROUP "${first}")
    endif()
  endforeach()
endfunction()

# signet_precompile(TARGET HEADER...): precompiles the common standard headers and these library headers for a target with many
# translation units. Like the unity build, it is off with -DSIGNET_BY_ROOM=OFF, which therefore finds missing includes.
function(signet_precompile target)
  if(SIGNET_BY_ROOM)
    foreach(header IN ITEMS algorithm chrono filesystem functional map memory mutex optional set span variant ${ARGN})
      target_precompile_headers(${target} PRIVATE "$<$<COMPILE_LANGUAGE:CXX>:<${header}$<ANGLE-R>>")
    endforeach()
  endif()
endfunction()
