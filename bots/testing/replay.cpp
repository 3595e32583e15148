// Every turn once more, witnessed, in a world that looks otherwise: whoever asks anything but its context gives itself away.
#include "environment.hpp"
#include "signet/difference.hpp"
#include "signet/turn_json.hpp"
#include "signet/witness.hpp"

#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>

namespace signet::testing {
namespace {

constexpr std::uint32_t usual_rounds = 3;
/// For turns that have asked something: a coin, or the hour of the day, may well give the same answer a few times.
constexpr std::uint32_t suspicious_rounds = 32;

std::string no_call(std::string_view name, const std::string&, const std::function<std::string(const std::string&)>&) {
  throw bots::error{"it calls " + std::string{name} + ", but did not in the first run"};
}

/// What the turn brings about in a copy of this process, which is as it is now each time. Empty: the copy has ended otherwise.
std::string run_in_copy(const bots::program& program, const bots::turn_request& request, std::uint64_t disguise) {
  int ends[2];
  if (::pipe(ends) != 0)
    return {};
  const auto child = ::fork();
  if (child == 0) {
    try {
      const auto line = to_line(witness_turn(program, request, disguise, no_call).result, request);
      for (std::size_t done = 0; done < line.size();) {
        const auto size = ::write(ends[1], line.data() + done, line.size() - done);
        if (size <= 0)
          break;
        done += static_cast<std::size_t>(size);
      }
    } catch (...) {
      // says nothing
    }
    ::_exit(0);
  }
  ::close(ends[1]);
  std::string out;
  char piece[4096];
  for (ssize_t size = 1; child > 0 && size != 0;) {
    size = ::read(ends[0], piece, sizeof piece);
    if (size < 0 && errno != EINTR)
      break;
    out.append(piece, size > 0 ? static_cast<std::size_t>(size) : 0);
  }
  ::close(ends[0]);
  while (child > 0 && ::waitpid(child, nullptr, 0) < 0 && errno == EINTR) {
  }
  return out;
}

/// Nothing was seen, and still it differs. Copies of this process remember the same, at the same addresses: if they differ, it
/// comes from outside of them; if they differ only when addresses are given out in another order, it is that.
std::string find_hidden_cause(const bots::program& program, const bots::turn_request& request) {
  const auto usual = run_in_copy(program, request, 0);
  for (std::uint32_t copy = 0; copy < suspicious_rounds; ++copy)
    if (run_in_copy(program, request, 0) != usual)
      return "it uses a nondeterministic source that cannot be traced: a file, another thread, the processor's own clock or random "
             "numbers, or std::random_device in a program linked without the options of signet_bot. Move the call into c.effect(), or "
             "use c.random()";
  for (std::uint64_t disguise = 1; disguise <= suspicious_rounds; ++disguise)
    if (run_in_copy(program, request, disguise) != usual)
      return "it depends on the order of addresses: something is sorted by pointers, kept in a container whose keys are pointers, "
             "or shown as one. Sort by a value";
  return "the program keeps state between turns, in a global, a static, or what a handler captures: use c.state()";
}

std::string explain(const bots::program& program, const bots::turn_request& request, const std::vector<bots::foreign_source>& asked) {
  if (asked.empty())
    return "\n  why: " + find_hidden_cause(program, request);
  std::string out;
  for (const auto& source : asked)
    out += "\n  why: " + describe(source);
  return out;
}

} // namespace

void check_turn(const bots::program& program, const bots::turn_request& request, const bots::turn_result& before, const std::string& subject,
                std::uint64_t& disguise) {
  auto rounds = usual_rounds;
  for (std::uint32_t round = 0; round < rounds; ++round) {
    const auto again = witness_turn(program, request, ++disguise, no_call);
    if (const auto difference = find_difference(before, again.result))
      throw failure{subject + *difference + explain(program, request, again.asked)};
    if (!again.asked.empty())
      rounds = suspicious_rounds;
  }
}

} // namespace signet::testing
