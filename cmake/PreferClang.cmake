# The toolchain of the dev, demo and asan presets: Clang 14 and its linker where they are installed, because they are faster than GCC.
# Later versions of Clang are not used, since Clang 19 does not compile Debian 12's Cap'n Proto headers. Set CXX to choose a compiler.
find_program(SIGNET_CLANG clang++-14)
find_program(SIGNET_LLD ld.lld-14)
if(SIGNET_CLANG AND SIGNET_LLD AND NOT DEFINED CACHE{CMAKE_CXX_COMPILER} AND NOT DEFINED ENV{CXX})
  set(CMAKE_C_COMPILER clang-14 CACHE STRING "")
  set(CMAKE_CXX_COMPILER clang++-14 CACHE STRING "")
  foreach(kind IN ITEMS EXE SHARED MODULE)
    set(CMAKE_${kind}_LINKER_FLAGS_INIT -fuse-ld=lld)
  endforeach()
endif()
