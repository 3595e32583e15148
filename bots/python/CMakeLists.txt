# One file, as nodes take it: the bot and its module in an archive that Python runs.
find_program(SIGNET_PYTHON NAMES python3 PATHS /usr/bin NO_DEFAULT_PATH REQUIRED)
set(counter "${CMAKE_CURRENT_SOURCE_DIR}/counter.py")
file(GLOB module CONFIGURE_DEPENDS signet_bot/*.py)
set(bot "${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/bot_python")
add_custom_command(OUTPUT "${bot}"
  COMMAND "${CMAKE_COMMAND}" -E rm -rf packed
  COMMAND "${CMAKE_COMMAND}" -E make_directory packed/signet_bot
  COMMAND "${CMAKE_COMMAND}" -E copy ${counter} packed
  COMMAND "${CMAKE_COMMAND}" -E copy ${module} packed/signet_bot
  COMMAND "${SIGNET_PYTHON}" -m compileall -q -b -s packed --invalidation-mode unchecked-hash packed
  COMMAND "${SIGNET_PYTHON}" -m zipapp packed --compress --main counter:bot.run --python "/usr/bin/env python3" --output "${bot}"
  DEPENDS ${counter} ${module} VERBATIM)
add_custom_target(bot_python ALL DEPENDS "${bot}")
