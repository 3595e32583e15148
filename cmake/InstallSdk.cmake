# cmake --install BUILD --component sdk [--prefix DIR]: what a bot is written, built and tested with, and the client library.
# The target `sdk` builds it.
# The package finds itself: it may be moved.
include(CMakePackageConfigHelpers)
set(sdk_libraries signet_bytes signet_bot_turn signet_bot signet_bot_witness signet_bot_main signet_bot_module signet_testing
  signet_schema signet_messages signet_mqtt signet_client)
add_custom_target(sdk DEPENDS ${sdk_libraries})
install(TARGETS ${sdk_libraries} ARCHIVE DESTINATION lib COMPONENT sdk)

set(package "${PROJECT_BINARY_DIR}/package")
write_basic_package_version_file("${package}/SignetConfigVersion.cmake" COMPATIBILITY AnyNewerVersion)
get_target_property(bot_link_options signet_bot_witness INTERFACE_LINK_OPTIONS)
string(REPLACE "LINKER:" "-Wl," bot_link_flags "${bot_link_options}")
string(REPLACE ";" " " bot_link_flags "${bot_link_flags}")
configure_file(cmake/package/signet-bot.pc.in "${package}/signet-bot.pc" @ONLY)
configure_file(cmake/package/SignetConfig.cmake.in "${package}/SignetConfig.cmake" @ONLY)
function(install_sdk to)
  install(FILES ${ARGN} DESTINATION ${to} COMPONENT sdk)
endfunction()
install_sdk(lib/pkgconfig "${package}/signet-bot.pc")
install_sdk(lib/cmake/Signet "${package}/SignetConfig.cmake" "${package}/SignetConfigVersion.cmake" cmake/SignetAddBot.cmake
  cmake/signet_bot_module.map  cmake/FindBotArchives.cmake cmake/FindSodium.cmake cmake/FindUnistring.cmake)

# Headers keep the places that they have in the tree, so their includes hold.
file(GLOB headers CONFIGURE_DEPENDS bots/sdk/signet/*.hpp bots/testing/signet/*.hpp clients/cpp/signet/*.hpp)
install_sdk(include/signet/signet ${headers} bots/sdk/signet/dialogue.capnp
  "${PROJECT_BINARY_DIR}/schema/bots/sdk/signet/dialogue.capnp.h")
install_sdk(include/signet/kj cmake/include/kj/string.h)
install_sdk(include/signet/messages messages/bytes.hpp messages/ids.hpp)
install(DIRECTORY bots/template/ DESTINATION share/signet/template USE_SOURCE_PERMISSIONS COMPONENT sdk)
install(DIRECTORY bots/python/signet_bot bots/python/signet_testing DESTINATION lib/python3/dist-packages COMPONENT sdk
  PATTERN __pycache__ EXCLUDE)

# A project in Python or TypeScript contains a copy of its SDK, because those are not published in a package registry.
install(DIRECTORY bots/python/template/ bots/python/signet_bot bots/python/signet_testing
  DESTINATION share/signet/template-python COMPONENT sdk PATTERN __pycache__ EXCLUDE)
install(DIRECTORY bots/typescript/template/ DESTINATION share/signet/template-typescript COMPONENT sdk)
# These replace files of the templates above.
install(DIRECTORY bots/python/service/ DESTINATION share/signet/service-python COMPONENT sdk PATTERN __pycache__ EXCLUDE)
install(DIRECTORY bots/typescript/service/ DESTINATION share/signet/service-typescript COMPONENT sdk)
install(DIRECTORY bots/typescript/src DESTINATION share/signet/template-typescript/signet-bot COMPONENT sdk)
install_sdk(share/signet/template-typescript/signet-bot bots/typescript/package.json bots/typescript/tsconfig.json)
