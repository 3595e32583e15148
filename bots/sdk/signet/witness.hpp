#pragma once
// WITNESS: finds out why a turn that runs again does not bring about the same. While a turn is witnessed, the clocks, the
// sources of randomness and operator new of this program stand aside for it: they note who asks, and answer otherwise than
// the first time.
//
// The same functions give a handler that can wait the time and the random numbers of its turn. Those are not reported.
//
// The price when nothing is witnessed: a look at a thread's variable for each such call, and one jump. In a program that is
// linked statically a look at the clock is a system call, somewhat below 1 µs.
//
// Seen is what the handler's thread asks, in this program and its shared libraries; rand(), random() and std::random_device only
// in what is linked with the options of signet_bot (CMake and pkg-config bring them). Not seen: threads that the handler
// starts, files, the processor's own clock and random numbers.

#include "signet/bot.hpp"

#include <array>
#include <cstdint>
#include <string>
#include <vector>

namespace signet::bots {

/// Something that a handler has asked besides its context.
struct foreign_source {
  std::string_view name;                    ///< "the system clock"
  std::string_view instead;                 ///< "c.now()"
  std::array<std::uintptr_t, 3> callers{};  ///< innermost first, as addr2line takes them; 0: none
};
/// One line: "it asks the system clock: use c.now(); who asks: addr2line -Cpife PROGRAM 0x…".
std::string describe(const foreign_source& source);

struct witnessed_turn {
  turn_result result;
  std::vector<foreign_source> asked;  ///< each source once, whether or not it made a difference
};
/// `disguise` chooses how the world looks: what the system clock shows (always an earlier year than ours) and in which
/// order addresses are given out. 0: as it is. Thread-safe. Calls to the outside are neither witnessed nor deceived.
witnessed_turn witness_turn(const program& of, const turn_request& request, std::uint64_t disguise,
                            const outside_world& outside = {});

/// While it lives, this thread is not witnessed, and sees the real clock and random sources. It must not live across a co_await.
class unwitnessed {
public:
  unwitnessed();
  unwitnessed(const unwitnessed&) = delete;
  ~unwitnessed();

private:
  void* watch_;
  context::parts* turn_;
};

} // namespace signet::bots
