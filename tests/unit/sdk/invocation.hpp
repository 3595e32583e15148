#pragma once
// One invocation of a handler, with the journal that a node would keep.

#include "invocation_rules.hpp"
#include "step_rules.hpp"
#include "tests/unit/sdk/turns.hpp"

#include <boost/test/unit_test.hpp>
#include <signet/bot.hpp>

namespace signet::bots {

class one_handler final : public program {
public:
  explicit one_handler(handler handle) : program{"one"} {
    on_text(std::move(handle));
    on_timer([](context&) {});
  }
};

inline turn_cause deadline_of_wait() { return timer_fired{std::string{call_timer}, wall_ms{1}, {}}; }

inline turn_cause outcome_of_step(std::string_view text, std::size_t index = 0) {
  return actor_mail{.kind = mail_kind::answer,
                    .actor = std::string{step_sender} + std::to_string(index),
                    .type = "text",
                    .body = to_bytes(as_bytes(text))};
}

inline std::string text_of_message(const turn_result& result, std::size_t index = 0) {
  BOOST_TEST(result.error.value_or("") == "");
  return std::string{as_text(result.messages.at(index).body)};
}

struct test_invocation {
  explicit test_invocation(handler handle) : bot{std::move(handle)} {}

  /// With the whole journal. Each turn has a time and a seed of its own.
  turn_request next(turn_cause cause) const {
    auto request = request_for(std::move(cause));
    request.number += journal.size();
    request.now = wall_ms{value(request.now) + 1'000 * journal.size()};
    request.seed[0] = static_cast<std::uint8_t>(journal.size());
    request.state = state;
    request.config = config;
    request.journal = journal;
    return request;
  }
  turn_request step(std::uint32_t index = 0) const {
    auto request = next({});
    request.step = index;
    return request;
  }
  turn_result record(const turn_request& request, turn_result result) {
    state = result.state.value_or(state);
    if (result.journal && result.journal->what == journal_update::kind::suspend)
      journal.push_back(make_step(request, result));
    return result;
  }
  /// Replays the handler.
  turn_result run(turn_cause cause = text_message("")) {
    const auto request = next(std::move(cause));
    return record(request, run_turn(bot, request));
  }

  one_handler bot;
  std::vector<journal_step> journal;
  state_value state;
  text_map config;
};

} // namespace signet::bots
