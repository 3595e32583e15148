#pragma once
// The assertion of a fuzz target. It stays on in every build type.

#include <cstdio>
#include <cstdlib>

inline void must(bool holds, const char* what) {
  if (holds)
    return;
  std::fprintf(stderr, "broken: %s\n", what);
  std::abort();
}
