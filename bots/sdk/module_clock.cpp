// A module cannot replace clock_gettime for libstdc++, which its node has loaded already. Its calls of
// std::chrono::system_clock::now() are therefore renamed, as those in witness_renamed.cpp are.
#include <chrono>
#include <ctime>

extern "C" std::int64_t __wrap__ZNSt6chrono3_V212system_clock3nowEv() {
  using namespace std::chrono;
  timespec now{};
  clock_gettime(CLOCK_REALTIME, &now); // that of witness.cpp
  return system_clock::duration{seconds{now.tv_sec} + nanoseconds{now.tv_nsec}}.count();
}
