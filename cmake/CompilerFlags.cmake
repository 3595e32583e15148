# signet_flags: warnings, hardening and sanitizers for our own targets; system headers stay as they are.
if(NOT CMAKE_BUILD_TYPE AND PROJECT_IS_TOP_LEVEL)
  set(CMAKE_BUILD_TYPE Dev CACHE STRING "" FORCE)
endif()
if(CMAKE_BUILD_TYPE STREQUAL "Dev" AND NOT SIGNET_SANITIZE)
  set(SIGNET_QUICK_BUILD ON)  # without debug information, and mostly without optimisation
else()
  set(CMAKE_C_FLAGS_DEV "-O1 -g1")
  set(CMAKE_CXX_FLAGS_DEV "-O1 -g1")
endif()

# signet_optimise_for_size(TARGET...): for code in which a node spends little time. The compiler inlines less, and takes a quarter less time.
function(signet_optimise_for_size)
  foreach(target IN LISTS ARGN)
    target_compile_options(${target} PRIVATE $<$<CONFIG:Release,RelWithDebInfo>:-Os>)
  endforeach()
endfunction()

add_library(signet_flags INTERFACE)
target_include_directories(signet_flags INTERFACE "${PROJECT_SOURCE_DIR}" "${PROJECT_BINARY_DIR}/schema")
target_compile_options(signet_flags INTERFACE
  -Wall -Wextra -Wpedantic $<$<BOOL:${PROJECT_IS_TOP_LEVEL}>:-Werror> -Wformat=2 -Werror=format-security
  $<$<COMPILE_LANGUAGE:CXX>:-Wnon-virtual-dtor -Woverloaded-virtual -Wconversion -Wno-sign-conversion>
  -fno-strict-overflow -fstack-protector-strong -fno-omit-frame-pointer
  -ffile-prefix-map=${PROJECT_SOURCE_DIR}=.)
target_compile_definitions(signet_flags INTERFACE SIGNET_VERSION="${PROJECT_VERSION}" _GLIBCXX_ASSERTIONS BOOST_ALL_NO_LIB
  $<$<BOOL:${SIGNET_TEST_HOOKS}>:SIGNET_TEST_HOOKS=1>)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # GCC 12 reports false positives of these three inside inlined library code at -O2.
  target_compile_options(signet_flags INTERFACE
    $<$<COMPILE_LANGUAGE:CXX>:-Wno-maybe-uninitialized -Wno-array-bounds -Wno-stringop-overflow -Wno-stringop-overread -Wno-restrict>)
  # GCC 12 can merge loads of two members of a union, and then move the load across a store to one of them. With
  # result<std::vector<T>>, this freed the text of an error twice. Such a move relies on type-based alias analysis.
  target_compile_options(signet_flags INTERFACE -fno-strict-aliasing)
  # The libraries are position-independent but static, so nothing can replace their functions, and GCC may inline them.
  target_compile_options(signet_flags INTERFACE $<$<CONFIG:Release,RelWithDebInfo>:-fno-semantic-interposition>)
  if(PROJECT_IS_TOP_LEVEL)
    # The compiler collects garbage only above 1 GB, instead of 128 MB. That saves time, and does not change its output.
    target_compile_options(signet_flags INTERFACE --param=ggc-min-heapsize=1000000)
  endif()
endif()

if(SIGNET_SANITIZE)
  # CAF's init_fun_factory.hpp trips the null check, hence -fno-sanitize=null.
  set(sanitize -fsanitize=${SIGNET_SANITIZE} -fno-sanitize=null -fno-sanitize-recover=undefined)
  add_compile_options(${sanitize})
  add_link_options(${sanitize})
  if(SIGNET_SANITIZE MATCHES "address" AND CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND NOT SIGNET_FUZZ)
    # Both are GCC's defaults. The SDK forwards operator new to the next shared library, which must be the sanitizer's.
    add_compile_definitions(__SANITIZE_ADDRESS__)
    execute_process(COMMAND ${CMAKE_CXX_COMPILER} -print-runtime-dir OUTPUT_VARIABLE runtime OUTPUT_STRIP_TRAILING_WHITESPACE)
    add_link_options(-shared-libasan -Wl,-rpath,${runtime})
  endif()
else()
  target_compile_options(signet_flags INTERFACE
    -fstack-clash-protection $<$<CXX_COMPILER_ID:GNU>:-ftrivial-auto-var-init=zero>
    $<$<CONFIG:Release,RelWithDebInfo,MinSizeRel>:-D_FORTIFY_SOURCE=3>)
  if(CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64")
    target_compile_options(signet_flags INTERFACE -fcf-protection=full)
  endif()
  add_link_options(-pie -Wl,-z,relro,-z,now,-z,noexecstack,-z,separate-code)
  add_link_options($<$<CXX_COMPILER_ID:Clang>:-Wno-unused-command-line-argument>)  # -pie does not apply to static bots and modules
endif()
if(SIGNET_FUZZ)
  add_compile_options(-fsanitize=fuzzer-no-link)
endif()
set(ignored "${CMAKE_TOOLCHAIN_FILE}")  # otherwise CMake warns that it is unused whenever a preset is configured again
