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

# In Boost 1.74, BOOST_TEST with a message fails -Wconversion.
set(without_boost_test "$<NOT:$<IN_LIST:BOOST_TEST_DYN_LINK,$<TARGET_PROPERTY:COMPILE_DEFINITIONS>>>")

add_library(signet_flags INTERFACE)
target_include_directories(signet_flags INTERFACE "${PROJECT_SOURCE_DIR}" "${PROJECT_BINARY_DIR}/schema" "${PROJECT_SOURCE_DIR}/cmake/include")
target_compile_options(signet_flags INTERFACE
  -Wall -Wextra -Wpedantic $<$<BOOL:${PROJECT_IS_TOP_LEVEL}>:-Werror> -Wformat=2 -Werror=format-security
  $<$<COMPILE_LANGUAGE:CXX>:-Wnon-virtual-dtor -Woverloaded-virtual $<${without_boost_test}:-Wconversion> -Wno-sign-conversion>
  -fno-strict-overflow -fstack-protector-strong -fno-omit-frame-pointer
  -ffile-prefix-map=${PROJECT_SOURCE_DIR}=.)
target_compile_definitions(signet_flags INTERFACE SIGNET_VERSION="${PROJECT_VERSION}" _GLIBCXX_ASSERTIONS BOOST_ALL_NO_LIB
  $<$<BOOL:${SIGNET_TEST_HOOKS}>:SIGNET_TEST_HOOKS=1>)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # GCC reports false positives of these inside inlined library code at -O2.
  target_compile_options(signet_flags INTERFACE
    $<$<COMPILE_LANGUAGE:CXX>:-Wno-maybe-uninitialized -Wno-array-bounds -Wno-stringop-overflow -Wno-stringop-overread -Wno-restrict>)
  # With type-based alias analysis, GCC has moved a load from a union across a store to another member, and so freed memory twice.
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
else()
  target_compile_options(signet_flags INTERFACE
    -fstack-clash-protection $<$<CXX_COMPILER_ID:GNU>:-ftrivial-auto-var-init=zero>
    $<$<CONFIG:Release,RelWithDebInfo,MinSizeRel>:-D_FORTIFY_SOURCE=3>)
  if(CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64")
    target_compile_options(signet_flags INTERFACE -fcf-protection=full)
  endif()
  add_link_options($<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:-pie> -Wl,-z,relro,-z,now,-z,noexecstack,-z,separate-code,--build-id)
endif()
if(SIGNET_FUZZ)
  # Clang must take the standard library of GCC 16, which need not be where it looks.
  execute_process(COMMAND g++ -print-libgcc-file-name OUTPUT_VARIABLE libgcc OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  cmake_path(GET libgcc PARENT_PATH gcc_directory)
  add_compile_options(-fsanitize=fuzzer-no-link --gcc-install-dir=${gcc_directory})
  add_link_options(--gcc-install-dir=${gcc_directory})
  # The macros of CAF use __COUNTER__, and Boost.Beast uses std::aligned_storage.
  target_compile_options(signet_flags INTERFACE -Wno-c2y-extensions -Wno-deprecated-declarations)
endif()
