# The SDK, and bots that ship with the product. They know messages/, nothing of the node.
add_subdirectory(sdk)
add_subdirectory(testing)

# Bots written against the SDK. Linked into a node as NAME_program(), or a program of its own.
add_library(signet_bot_echo STATIC echo/echo_bot.cpp)
target_link_libraries(signet_bot_echo PUBLIC signet_bot PRIVATE signet_flags)

# The same as programs, and more examples. Each is built with signet_add_bot() alone, as a bot outside of this tree is.
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY "${PROJECT_BINARY_DIR}/bots")
signet_add_bot(bot_echo echo/echo_bot.cpp)
add_subdirectory(counter)
add_subdirectory(identity_check)
add_subdirectory(http_lookup)
add_subdirectory(clinic)
add_subdirectory(room)
add_subdirectory(saga)
add_subdirectory(python)
foreach(bot IN ITEMS echo counter identity_check http_lookup clinic room saga)
  target_link_libraries(bot_${bot}_objects PRIVATE signet_flags)
endforeach()
