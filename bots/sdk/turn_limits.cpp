#include "turn_limits.hpp"

#include "callers.hpp"

#include <algorithm>
#include <array>

namespace signet::bots {
namespace {

struct limit_remedy {
  std::string_view limit, remedy;
};

constexpr std::string_view next_turn_remedy = "do the rest in another turn, for example after co_await c.sleep(0ms)";
constexpr std::string_view reference_remedy = "store the content elsewhere, and pass a reference";

constexpr std::array limit_remedies{
    limit_remedy{"messages sent in one turn", "use c.send_to_many, or send the rest in another turn"},
    limit_remedy{"bytes of one message", "split it, or send it with c.reply_file"},
    limit_remedy{"bytes of the messages", next_turn_remedy},
    limit_remedy{"people to whom", next_turn_remedy},
    limit_remedy{"timers changed", next_turn_remedy},
    limit_remedy{"bytes of a message's type", "use a shorter one"},
    limit_remedy{"bytes of a timer's name", "use a shorter one"},
    limit_remedy{"bytes of a timer's payload", "keep the content in the state or in a table"},
    limit_remedy{"bytes of outside calls", "use c.run, whose results are recorded in turns of their own"},
    limit_remedy{"bytes of state", "keep what grows in a table"},
    limit_remedy{"tells in one turn", "use c.tell_many"},
    limit_remedy{"bytes in one tell", reference_remedy},
    limit_remedy{"bytes in the reply", reference_remedy},
    limit_remedy{"rows changed", next_turn_remedy},
    limit_remedy{"bytes of mail and changed rows", next_turn_remedy},
    limit_remedy{"bytes in one row", "split it into several rows"},
    limit_remedy{"the key of", "use a shorter key"},
    limit_remedy{"waits in one group", "await several groups in turn"},
    limit_remedy{"calls to one actor", "await several groups in turn"},
    limit_remedy{"requests in", "send them in several groups"},
};

} // namespace

std::string with_remedy(const std::string& excess) {
  const auto* found = std::ranges::find_if(
      limit_remedies, [&](const limit_remedy& each) { return excess.find(each.limit) != std::string::npos; });
  return found == limit_remedies.end() ? excess : excess + "; " + std::string{found->remedy};
}

[[gnu::noinline]] void throw_excess(const std::string& excess) {
  throw limit_exceeded{with_remedy(excess), trace_of_call(__builtin_return_address(0))};
}

void need_within_limits(const turn_result& part) {
  if (const auto excess = find_excess(part))
    throw_excess(*excess);
}

} // namespace signet::bots
