// What shared libraries call too (std::chrono does, inside libstdc++) is defined here under its own name: the dynamic
// linker prefers the program's definition, and dlsym finds the next one. For what a static link cannot have twice see
// witness_renamed.cpp.
#include "callers.hpp"
#include "turn_values.hpp"
#include "witness_parts.hpp"

#include <dlfcn.h>
#include <sys/random.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <cstdlib>
#include <ctime>
#include <new>

#pragma weak dlsym  // none in a static program

namespace signet::bots {
namespace {

constexpr foreign_source names[sources] = {
  {"the system clock", "c.now()"},
  {"the steady clock", "c.now()"},
  {"the system's random bytes", "c.random()"},
  {"the C library's random numbers", "c.random()"},
  {"std::random_device", "c.random()"},
};

constexpr std::size_t shuffled_bytes_max = 512, choices = 8;

} // namespace

/// Of one witnessed turn. Nothing here allocates while somebody else is allocating.
struct watch {
  std::uint64_t disguise = 0, drawn = 0;
  bool seen[sources]{};
  std::array<std::uintptr_t, 3> callers[sources]{};
  std::vector<std::array<void*, choices>> kept;  ///< by size: blocks of which each allocation gets any one

  ~watch();
  std::uint64_t draw() {  // splitmix64
    auto x = disguise * 0x9E3779B97F4A7C15u + (drawn += 0x9E3779B97F4A7C15u);
    x = (x ^ (x >> 30)) * 0xBF58476D1CE4E5B9u;
    x = (x ^ (x >> 27)) * 0x94D049BB133111EBu;
    return x ^ (x >> 31);
  }
};

watch::~watch() {
  watching = nullptr;
  for (const auto& blocks : kept)
    if (blocks[0])
      for (auto* block : blocks)
        ::operator delete(block);
}

namespace {

/// Looked up once. A static program has no next one, and `instead` takes its place.
template <class F>
F* next_definition(std::atomic<F*>& known, const char* name, F* instead) {
  if (auto* found = known.load(std::memory_order_relaxed))
    return found;
  auto* found = dlsym ? reinterpret_cast<F*>(dlsym(RTLD_NEXT, name)) : nullptr;
  if (!found)
    found = instead;
  known.store(found, std::memory_order_relaxed);
  return found;
}

void note(watch& by, source what, const void* caller) {
  if (by.seen[what])
    return;
  const unwitnessed myself;
  by.seen[what] = true;
  find_callers(caller, by.callers[what]);
}

/// Between 1 and about 28 years ago, at any hour.
std::time_t earlier_by(const watch& by) {
  return by.disguise == 0 ? 0 : static_cast<std::time_t>(31'622'400 + by.disguise * 7'654'321 % 850'000'000);
}

int call_clock(clockid_t which, timespec* out) { return static_cast<int>(syscall(SYS_clock_gettime, which, out)); }
std::atomic<decltype(&call_clock)> next_clock;
int ask_clock(clockid_t which, timespec* out) {
  return next_definition(next_clock, "clock_gettime", call_clock)(which, out);
}

int answer_clock(clockid_t which, timespec* out, const void* caller) {
  const bool system = which == CLOCK_REALTIME || which == CLOCK_REALTIME_COARSE || which == CLOCK_TAI;
  if (system && supplying_turn) {
    const auto now_ms = value(time_of(*supplying_turn));
    *out = {static_cast<std::time_t>(now_ms / 1000), static_cast<long>(now_ms % 1000 * 1'000'000)};
    return 0;
  }
  const auto done = ask_clock(which, out);
  auto* by = watching;
  if (!by || done != 0)
    return done;
  note(*by, system ? system_clock : steady_clock, caller);
  if (system)
    out->tv_sec -= earlier_by(*by);
  return done;
}

/// The caller gets real entropy in any case, because it may seed a generator that outlives the turn.
void note_entropy(const void* caller) {
  if (supplying_turn)
    reject_entropy(*supplying_turn, caller);
  note(system_random, caller);
}

void* allocate_here(std::size_t size) {
  for (;;) {
    if (auto* block = std::malloc(size == 0 ? 1 : size))
      return block;
    const auto handler = std::get_new_handler();
    if (!handler)
      throw std::bad_alloc{};
    handler();
  }
}
std::atomic<decltype(&allocate_here)> next_new;
void* allocate(std::size_t size) { return next_definition(next_new, "_Znwm", allocate_here)(size); }

/// One of several blocks of this size, so that who comes first has not always the lower address.
[[maybe_unused]] __attribute__((noinline)) void* allocate_anywhere(watch& by, std::size_t size) {
  if (size > shuffled_bytes_max || by.disguise == 0)
    return allocate(size);
  auto& kept = by.kept[size];
  if (!kept[0])
    for (auto& block : kept)
      block = allocate(size);
  auto* block = std::exchange(kept[by.draw() % choices], allocate(size));
  return block ? block : allocate(size);  // null: memory ran out when they were made
}

} // namespace

void note(source what, const void* caller) {
  if (watching)
    note(*watching, what, caller);
}

witnessed_turn witness_turn(const program& of, const turn_request& request, std::uint64_t disguise,
                            const outside_world& outside) {
  watch by;
  by.disguise = disguise;
  by.kept.resize(disguise == 0 ? 0 : shuffled_bytes_max + 1);
  witnessed_turn out;
  watching = &by;
  out.result = run_turn(of, request, outside);  // does not throw for what the handler does
  watching = nullptr;
  for (std::size_t i = 0; i < sources; ++i)
    if (by.seen[i])
      out.asked.push_back({names[i].name, names[i].instead, by.callers[i]});
  return out;
}

std::string describe(const foreign_source& source) {
  auto out = "it asks " + std::string{source.name} + ": use " + std::string{source.instead};
  if (source.callers[0] == 0)
    return out;
  return out + "; who asks: " + command_for_lines(source.callers);
}

} // namespace signet::bots

using namespace signet::bots;

#ifndef SIGNET_IN_MODULE  // a module shares its node's allocator
void* operator new(std::size_t size) { return watching ? allocate_anywhere(*watching, size) : allocate(size); }
#endif

extern "C" {

int clock_gettime(clockid_t which, timespec* out) noexcept { return answer_clock(which, out, __builtin_return_address(0)); }
std::time_t time(std::time_t* out) noexcept {
  timespec now{};
  answer_clock(CLOCK_REALTIME, &now, __builtin_return_address(0));
  if (out)
    *out = now.tv_sec;
  return now.tv_sec;
}
int gettimeofday(timeval* out, void*) noexcept {
  timespec now{};
  const auto done = answer_clock(CLOCK_REALTIME, &now, __builtin_return_address(0));
  *out = {now.tv_sec, now.tv_nsec / 1000};
  return done;
}
int timespec_get(timespec* out, int base) noexcept {
  return base == TIME_UTC && answer_clock(CLOCK_REALTIME, out, __builtin_return_address(0)) == 0 ? base : 0;
}

ssize_t getrandom(void* out, std::size_t size, unsigned flags) {
  note_entropy(__builtin_return_address(0));
  return syscall(SYS_getrandom, out, size, flags);
}
int getentropy(void* out, std::size_t size) {
  constexpr std::size_t size_max = 256;
  if (size > size_max) {
    errno = EIO;
    return -1;
  }
  note_entropy(__builtin_return_address(0));
  for (std::size_t done = 0; done < size;) {
    const auto got = syscall(SYS_getrandom, static_cast<char*>(out) + done, size - done, 0);
    if (got < 0 && errno != EINTR)
      return -1;
    done += got > 0 ? static_cast<std::size_t>(got) : 0;
  }
  return 0;
}

} // extern "C"
