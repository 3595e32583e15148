# signet_add_bot(NAME source.cpp... [SCHEMAS file.capnp...] [MODULE])
#   NAME           the bot as one executable file that needs no library: this is what `signet bot deploy` takes
#   NAME.so        with MODULE: the same to be loaded by a node that trusts it with everything (target NAME_module)
#   NAME_objects   the same code without main(), for tests: target_link_libraries(my_test PRIVATE NAME_objects ...)
# The schemas' C++ is included as "file.capnp.h", with the path that the schema has from here. Debug builds keep symbols;
# builds with sanitizers use shared libraries, which sanitizers need.
find_program(CAPNP_COMPILER capnp)
find_program(CAPNPC_CXX capnpc-c++)

# Cap'n Proto allows two schemas to define one name in one C++ namespace. The linker then keeps either definition for both, which corrupts
# memory. This writes a source file that includes all the generated headers, so that the compiler reports the redefinition.
function(signet_write_schema_check source)
  list(TRANSFORM ARGN REPLACE "(.+)" "#include \"\\1\"\n" OUTPUT_VARIABLE includes)
  string(JOIN "" includes ${includes})
  file(CONFIGURE OUTPUT "${source}" CONTENT "// If this fails with a redefinition, rename the type in one of the two schemas.\n${includes}")
  set_property(GLOBAL APPEND PROPERTY SIGNET_SCHEMA_HEADERS ${ARGN})
endfunction()

function(signet_add_bot name)
  cmake_parse_arguments(PARSE_ARGV 1 bot "MODULE" "" "SCHEMAS")
  add_library(${name}_objects OBJECT ${bot_UNPARSED_ARGUMENTS})
  target_link_libraries(${name}_objects PUBLIC Signet::bot)
  if(bot_SCHEMAS AND NOT (CAPNP_COMPILER AND CAPNPC_CXX))
    message(FATAL_ERROR "${name} has schemas, and their compiler is missing. Next: apt-get install capnproto")
  endif()
  set(generated "${CMAKE_CURRENT_BINARY_DIR}/${name}.schemas")
  foreach(schema IN LISTS bot_SCHEMAS)
    add_custom_command(OUTPUT "${generated}/${schema}.c++" "${generated}/${schema}.h"
      COMMAND "${CMAKE_COMMAND}" -E make_directory "${generated}"
      COMMAND "${CAPNP_COMPILER}" compile "-o${CAPNPC_CXX}:${generated}" "--src-prefix=${CMAKE_CURRENT_SOURCE_DIR}"
              "${CMAKE_CURRENT_SOURCE_DIR}/${schema}"
      DEPENDS ${bot_SCHEMAS} VERBATIM)
    target_sources(${name}_objects PRIVATE "${generated}/${schema}.c++" "${generated}/${schema}.h")
    set_source_files_properties("${generated}/${schema}.c++" PROPERTIES COMPILE_OPTIONS -w)
  endforeach()
  if(bot_SCHEMAS)
    list(TRANSFORM bot_SCHEMAS REPLACE "(.+)" "${generated}/\\1.h" OUTPUT_VARIABLE headers)
    signet_write_schema_check("${generated}/unique_names.c++" ${headers})
    target_sources(${name}_objects PRIVATE "${generated}/unique_names.c++")
    set_source_files_properties("${generated}/unique_names.c++" PROPERTIES COMPILE_OPTIONS -w)
    set_property(GLOBAL APPEND PROPERTY SIGNET_SCHEMA_TARGETS ${name}_objects)
  endif()
  target_include_directories(${name}_objects PUBLIC "${generated}")

  add_executable(${name})
  target_link_libraries(${name} PRIVATE ${name}_objects Signet::bot_main)
  if(NOT SIGNET_SANITIZE AND NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize")
    set_target_properties(${name} PROPERTIES SIGNET_ONE_FILE ON)
    target_link_options(${name} PRIVATE -static-pie LINKER:--gc-sections $<$<NOT:$<CONFIG:Debug>>:-s>)
  endif()

  if(bot_MODULE)
    set_target_properties(${name}_objects PROPERTIES POSITION_INDEPENDENT_CODE ON)
    add_library(${name}_module MODULE)
    target_link_libraries(${name}_module PRIVATE ${name}_objects Signet::bot_module)
    target_link_options(${name}_module PRIVATE LINKER:--wrap=_ZNSt6chrono3_V212system_clock3nowEv
      "LINKER:-Bsymbolic,-u,signet_bot_module_2,--version-script=${CMAKE_CURRENT_FUNCTION_LIST_DIR}/signet_bot_module.map")
    set_target_properties(${name}_module PROPERTIES PREFIX "" OUTPUT_NAME ${name})
  endif()
endfunction()
