# libsodium with the fix of CVE-2025-69277. Distributions patch old versions, so the behaviour is checked and not the version.
find_path(SODIUM_INCLUDE_DIR sodium.h)
find_library(SODIUM_LIBRARY sodium)
if(SODIUM_INCLUDE_DIR)
  file(STRINGS "${SODIUM_INCLUDE_DIR}/sodium/version.h" line REGEX "define SODIUM_VERSION_STRING")
  string(REGEX REPLACE ".*\"([0-9.]+)\".*" "\\1" Sodium_VERSION "${line}")
endif()
include(FindPackageHandleStandardArgs)
find_package_handle_standard_args(Sodium REQUIRED_VARS SODIUM_LIBRARY SODIUM_INCLUDE_DIR VERSION_VAR Sodium_VERSION)
if(Sodium_FOUND AND NOT CMAKE_CROSSCOMPILING)
  block()
    include(CheckSourceRuns)
    set(language C)
    if(CMAKE_CXX_COMPILER_LOADED)
      set(language CXX)
    endif()
    set(CMAKE_REQUIRED_INCLUDES "${SODIUM_INCLUDE_DIR}")
    set(CMAKE_REQUIRED_LIBRARIES "${SODIUM_LIBRARY}")
    # The base point plus the point of order 2: it is on the curve, and not in the main subgroup.
    check_source_runs(${language} "
      #include <sodium.h>
      #include <string.h>
      int main(void) {
        unsigned char point[32];
        memset(point, 0x99, sizeof point);
        point[0] = 0x95;
        return sodium_init() < 0 || crypto_core_ed25519_is_valid_point(point);
      }" SODIUM_CHECKS_SUBGROUP)
  endblock()
  if(NOT SODIUM_CHECKS_SUBGROUP)
    unset(SODIUM_CHECKS_SUBGROUP CACHE)  # so that the check runs again after an update
    message(FATAL_ERROR "${SODIUM_LIBRARY} accepts an invalid curve point (CVE-2025-69277), or a program that uses it does not run. "
      "Next: install your distribution's security update of libsodium; on Debian: apt-get update && apt-get install libsodium-dev")
  endif()
endif()
if(Sodium_FOUND AND NOT TARGET Sodium::Sodium)
  add_library(Sodium::Sodium UNKNOWN IMPORTED)
  set_target_properties(Sodium::Sodium PROPERTIES IMPORTED_LOCATION "${SODIUM_LIBRARY}"
    INTERFACE_INCLUDE_DIRECTORIES "${SODIUM_INCLUDE_DIR}")
endif()
