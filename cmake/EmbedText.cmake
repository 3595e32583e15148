# signet_embed_texts(TARGET file...): each text as a C++ string literal, which TARGET includes as "embedded/PATH.inc".
if(CMAKE_SCRIPT_MODE_FILE)  # -DTEXT=FILE -DLITERAL=FILE -P
  file(READ "${TEXT}" text)
  file(WRITE "${LITERAL}" "R\"signet(${text})signet\"\n")
  return()
endif()
set(signet_embed_script "${CMAKE_CURRENT_LIST_FILE}")
function(signet_embed_texts target)
  set(generated)
  foreach(text IN LISTS ARGN)
    file(RELATIVE_PATH relative "${PROJECT_SOURCE_DIR}" "${text}")
    set(literal "${PROJECT_BINARY_DIR}/embedded/${relative}.inc")
    add_custom_command(OUTPUT "${literal}"
      COMMAND "${CMAKE_COMMAND}" "-DTEXT=${text}" "-DLITERAL=${literal}" -P "${signet_embed_script}"
      DEPENDS "${text}" "${signet_embed_script}" VERBATIM)
    list(APPEND generated "${literal}")
  endforeach()
  # As sources of TARGET, they would make its compilation wait until all its libraries are built.
  add_custom_target(${target}_texts DEPENDS ${generated})
  add_dependencies(${target} ${target}_texts)
endfunction()
