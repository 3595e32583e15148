// Functions that a static link cannot have twice: the linker (--wrap, see CMakeLists.txt) calls X here __real_X, and
// turns calls of X into calls of __wrap_X. In a file of its own, so that whoever links without those options lacks
// nothing.
#include "turn_values.hpp"
#include "witness_parts.hpp"

#include <random>
#include <utility>

using namespace signet::bots;

namespace {

/// A static is initialised once in a process, and not in each replay, so its initialiser must take nothing from a turn.
thread_local std::size_t initialisers_running = 0;
thread_local context::parts* turn_of_initialiser = nullptr;

void begin_initialiser() {
  if (initialisers_running++ == 0)
    turn_of_initialiser = std::exchange(supplying_turn, nullptr);
}
void end_initialiser() {
  if (--initialisers_running == 0)
    supplying_turn = turn_of_initialiser;
}

} // namespace

extern "C" {

int __real_rand();
int __wrap_rand() {
  if (supplying_turn)
    return draw_library_number(*supplying_turn);
  note(library_random, __builtin_return_address(0));
  return __real_rand();
}

long __real_random();
long __wrap_random() {
  if (supplying_turn)
    return draw_library_number(*supplying_turn);
  note(library_random, __builtin_return_address(0));
  return __real_random();
}

void __real_srand(unsigned);
void __wrap_srand(unsigned seed) { supplying_turn ? seed_library_numbers(*supplying_turn, seed) : __real_srand(seed); }

void __real_srandom(unsigned);
void __wrap_srandom(unsigned seed) { supplying_turn ? seed_library_numbers(*supplying_turn, seed) : __real_srandom(seed); }

unsigned __real__ZNSt13random_device9_M_getvalEv(std::random_device*);
unsigned __wrap__ZNSt13random_device9_M_getvalEv(std::random_device* self) {
  if (supplying_turn)
    return draw_device_number(*supplying_turn);
  note(random_device, __builtin_return_address(0));
  return __real__ZNSt13random_device9_M_getvalEv(self);
}

/// The constructor of std::random_device, which may try getentropy on a processor without random numbers.
void __real__ZNSt13random_device7_M_initERKNSt7__cxx1112basic_stringIcSt11char_traitsIcESaIcEEE(std::random_device*, const std::string&);
void __wrap__ZNSt13random_device7_M_initERKNSt7__cxx1112basic_stringIcSt11char_traitsIcESaIcEEE(std::random_device* self, const std::string& token) {
  const unwitnessed allowed;
  __real__ZNSt13random_device7_M_initERKNSt7__cxx1112basic_stringIcSt11char_traitsIcESaIcEEE(self, token);
}

int __real___cxa_guard_acquire(void*);
int __wrap___cxa_guard_acquire(void* guard) {
  const int must_initialise = __real___cxa_guard_acquire(guard);
  if (must_initialise != 0)
    begin_initialiser();
  return must_initialise;
}

void __real___cxa_guard_release(void*);
void __wrap___cxa_guard_release(void* guard) {
  end_initialiser();
  __real___cxa_guard_release(guard);
}

void __real___cxa_guard_abort(void*);
void __wrap___cxa_guard_abort(void* guard) {
  end_initialiser();
  __real___cxa_guard_abort(guard);
}

} // extern "C"
