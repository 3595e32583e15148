cmake_minimum_required(VERSION 4.4)
project(Signet VERSION 0.4.0 LANGUAGES C CXX DESCRIPTION "Actor runtime for signed messaging")

if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16)
  message(FATAL_ERROR "Signet needs GCC 16 or later, and ${CMAKE_CXX_COMPILER} is ${CMAKE_CXX_COMPILER_VERSION}. "
    "Next: put GCC 16 first on PATH, or name it in CC and CXX, and delete ${CMAKE_BINARY_DIR}")
endif()

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # there are none, and a scan would preprocess every file twice
set(CMAKE_C_STANDARD 23)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
list(APPEND CMAKE_MODULE_PATH "${CMAKE_CURRENT_SOURCE_DIR}/cmake")

option(SIGNET_TESTS "Build the tests" ON)
option(SIGNET_FUZZ "Build the fuzz targets with libFuzzer (needs clang)" OFF)
option(SIGNET_TEST_HOOKS "Compile the failpoints and the known bugs the harnesses must catch; never for a release" OFF)
set(SIGNET_SANITIZE "" CACHE STRING "Sanitizers, for example address,undefined")

find_program(CCACHE ccache)
if(CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  # In depend mode, a cache miss does not run the preprocessor a second time.
  set(CMAKE_C_COMPILER_LAUNCHER env CCACHE_DEPEND=1 "${CCACHE}")
  set(CMAKE_CXX_COMPILER_LAUNCHER env CCACHE_DEPEND=1 "${CCACHE}")
endif()

include(CompilerFlags)
include(CompileByRoom)
include(CapnpSchemas)
include(EmbedText)
include(SignetAddBot)
find_package(Threads REQUIRED)
find_package(Sodium REQUIRED)
find_package(CapnProto 0.9.2 REQUIRED)
find_package(BotArchives REQUIRED)
find_package(nlohmann_json REQUIRED)

# Taken by FetchContent or add_subdirectory: the SDK alone, which needs nothing of what follows.
if(NOT PROJECT_IS_TOP_LEVEL)
  add_subdirectory(bots/sdk EXCLUDE_FROM_ALL)
  add_subdirectory(bots/testing EXCLUDE_FROM_ALL)
  return()
endif()

find_package(Lmdb REQUIRED)
find_path(XXHASH_INCLUDE_DIR xxhash.h REQUIRED)  # header only: inlined where rows are checked
find_package(Raft 0.22.1 REQUIRED)
find_package(CAF 0.17.6 EXACT REQUIRED)
find_package(OpenSSL 3 REQUIRED)
find_package(Boost 1.74 CONFIG REQUIRED COMPONENTS system)
find_package(spdlog REQUIRED)
find_package(CLI11 REQUIRED)
find_package(tomlplusplus REQUIRED)
find_package(PrometheusCore REQUIRED)
find_package(Seccomp REQUIRED)
find_package(CURL 7.85 REQUIRED)
find_package(EXPAT REQUIRED)
find_package(Unistring REQUIRED)

# The rooms, in the order in which they may include each other: messages <- storage <- actors <- tools/cli; bots and the
# client library know messages alone.
add_subdirectory(messages)
add_subdirectory(bots)
add_subdirectory(clients/cpp)
add_subdirectory(net)
add_subdirectory(storage)
add_subdirectory(actors)
add_subdirectory(gateway)
add_subdirectory(tools/cli)

# The simulator and the tests of storage and bots spend their time in these libraries. The others take too long to optimise.
# This must not depend on SIGNET_TESTS: tools/demo builds without the tests, and its program is the one that they run.
if(SIGNET_QUICK_BUILD AND SIGNET_TEST_HOOKS)
  foreach(library IN ITEMS signet_bytes signet_messages signet_mqtt signet_storage signet_decisions signet_bot_turn signet_bot signet_world
      signet_testing)
    target_compile_options(${library} PRIVATE -O1)
  endforeach()
  set(optimised_templates tests/support/optimised_templates.cpp)
  set_source_files_properties(${optimised_templates} PROPERTIES COMPILE_OPTIONS -O2)
endif()

add_executable(signet ${optimised_templates} tools/cli/main.cpp)
# The optimised signet_world comes first, so that the linker keeps its copies of shared templates.
target_link_libraries(signet PRIVATE signet_world signet_cli signet_actors signet_flags)
include(InstallNode)
include(InstallSdk)

if(SIGNET_TESTS)
  enable_testing()
  add_subdirectory(tests)
  add_subdirectory(tools/bench)
endif()
