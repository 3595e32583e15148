# cmake --install BUILD --prefix DIR installs all three components: node, service, and sdk (InstallSdk.cmake).
install(TARGETS signet RUNTIME COMPONENT node)
# Debian's C++ runtime is older than the compiler's, so the program brings its own. Debian's libraries work with either.
# In the build tree, CMake would otherwise pad the search path with empty entries, which mean the current directory.
set_target_properties(signet PROPERTIES INSTALL_RPATH "$ORIGIN/../lib/signet" BUILD_WITH_INSTALL_RPATH ON)
foreach(library IN ITEMS libstdc++.so.6 libgcc_s.so.1)
  execute_process(COMMAND "${CMAKE_CXX_COMPILER}" -print-file-name=${library} OUTPUT_VARIABLE path OUTPUT_STRIP_TRAILING_WHITESPACE)
  file(REAL_PATH "${path}" path)
  install(FILES "${path}" DESTINATION lib/signet RENAME ${library} COMPONENT node)
endforeach()
install(TARGETS bot_room RUNTIME DESTINATION lib/signet COMPONENT node)
install(FILES tools/install/signet.bash DESTINATION share/bash-completion/completions RENAME signet COMPONENT node)
install(FILES tools/install/_signet DESTINATION share/zsh/site-functions COMPONENT node)
install(FILES tools/install/signet.fish DESTINATION share/fish/vendor_completions.d COMPONENT node)
install(DIRECTORY tools/around/ DESTINATION share/signet/around USE_SOURCE_PERMISSIONS COMPONENT node PATTERN secrets EXCLUDE PATTERN .gitignore EXCLUDE)
install(CODE "set(source \"${PROJECT_SOURCE_DIR}\")" ALL_COMPONENTS)
install(CODE [[
  set(manual "$ENV{DESTDIR}${CMAKE_INSTALL_PREFIX}/share/man/man1")
  file(MAKE_DIRECTORY "${manual}")
  execute_process(COMMAND help2man --no-info --name "signed messages over MQTT, durable and in order"
    --include "${source}/tools/install/manual" --output "${manual}/signet.1" "$<TARGET_FILE:signet>" RESULT_VARIABLE failed)
  if(failed)
    message(FATAL_ERROR "The manual page cannot be made (${failed}). Next: apt-get install help2man")
  endif()
  list(APPEND CMAKE_INSTALL_MANIFEST_FILES "${CMAKE_INSTALL_PREFIX}/share/man/man1/signet.1")
]] COMPONENT node)

# The Debian package brings these by Debian's own means.
install(FILES cluster.conf DESTINATION share/signet COMPONENT service)
install(FILES tools/debian/signet.sysusers DESTINATION lib/sysusers.d RENAME signet.conf COMPONENT service)
install(CODE [[
  get_filename_component(prefix "${CMAKE_INSTALL_PREFIX}" ABSOLUTE)
  foreach(name IN ITEMS "signet@.service" "signet-gateway.service")
    file(READ "${source}/tools/systemd/${name}" unit)
    string(REGEX REPLACE "#[^\n]*\nExecStart=signet" "ExecStart=\"${prefix}/bin/signet\"" unit "${unit}")
    string(REPLACE "ExecReload=signet" "ExecReload=\"${prefix}/bin/signet\"" unit "${unit}")
    file(WRITE "$ENV{DESTDIR}${prefix}/lib/systemd/system/${name}" "${unit}")
    list(APPEND CMAKE_INSTALL_MANIFEST_FILES "${prefix}/lib/systemd/system/${name}")
  endforeach()
]] COMPONENT service)
