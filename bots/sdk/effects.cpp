// Runs an effect and records its result.
#include "callers.hpp"
#include "context_parts.hpp"
#include "equal_values.hpp"
#include "json_fields.hpp"
#include "signet/witness.hpp"
#include "turn_limits.hpp"

#include <algorithm>
#include <tuple>

namespace signet::bots {
namespace {

using effect_function = std::function<std::string(const std::string&)>;

auto summarise_outputs(const context::parts& turn) {
  const auto& result = turn.result;
  auto random = turn.random;
  return std::tuple{result.messages.size(),
                    result.timers.size(),
                    result.seals.size(),
                    result.mail.size(),
                    turn.refused,
                    turn.forgot,
                    random()};
}

/// What the handler has done before an effect. A replay skips the effect, so whatever the effect adds would be lost.
class turn_snapshot {
public:
  explicit turn_snapshot(const context::parts& turn)
      : turn_{turn}, outputs_{summarise_outputs(turn)}, rows_{turn.changed_rows()},
        had_state_{turn.state.has_value()}, state_{turn.state    ? keep(*turn.state, turn.state_type)
                                                   : turn.forgot ? state_value{}
                                                                 : turn.request.state} {}

  bool has_changed() const { return summarise_outputs(turn_) != outputs_ || has_changed_state() || has_changed_rows(); }

private:
  bool is_unchanged(const state_value& before, const any_object& now, const object_type& type) const {
    return have_equal_values(open_as(before, type, turn_.declared), now, type);
  }

  bool has_changed_state() const {
    return turn_.state ? !is_unchanged(state_, *turn_.state, turn_.state_type) : had_state_;
  }

  bool has_changed_rows() const {
    return !std::ranges::equal(rows_, turn_.changed_rows(), [&](const table_row& before, const table_row& now) {
      if (before == now)
        return true;
      const auto& row = turn_.rows.at(now.key);
      const bool is_same_row = before.key == now.key && before.about == now.about && before.value != state_value{};
      return is_same_row && row.opened && is_unchanged(before.value, *row.opened, row.type);
    });
  }

  const context::parts& turn_;
  decltype(summarise_outputs(turn_)) outputs_;
  std::vector<table_row> rows_;
  bool had_state_;
  state_value state_;
};

/// For a mistake that another attempt would meet again, after repeating the effect.
[[noreturn]] void fail_finally(context::parts& turn, std::string_view name, const std::string& reason) {
  if (!turn.final_error)
    turn.final_error = "in the effect \"" + std::string{is_utf8(name) ? name : ""} + "\": " + reason;
  throw input_lacking{};
}

[[noreturn]] void reject_use_of_context(context::parts& turn, std::string_view name) {
  fail_finally(
      turn, name,
      "an effect cannot use the context except to read inputs, because a replay skips it; return a result instead");
}

std::string run_effect(context::parts& turn, std::string_view name, const effect_function& call) {
  const unwitnessed allowed;
  const auto key = repetition_key(turn.request, name);
  const turn_snapshot before{turn};
  std::string answer;
  std::exception_ptr failure;
  turn.running_effect = name;
  try {
    answer = turn.outside ? turn.outside(name, key, call) : call(key);
  } catch (...) {
    failure = std::current_exception();
  }
  turn.running_effect.reset();
  if (turn.final_error || before.has_changed())
    reject_use_of_context(turn, name);
  if (failure) {
    turn.result.rule.outage = is_utf8(name) ? name : "";
    turn.outside_failed = failure;
    std::rethrow_exception(failure);
  }
  return answer;
}

} // namespace

void context::parts::need_no_running_effect() {
  if (running_effect)
    reject_use_of_context(*this, *running_effect);
}

std::string context::outside(std::string_view name, const effect_function& call) {
  parts_.note_outside_call(name);
  auto& calls = parts_.result.outside;
  if (const auto recorded = std::ranges::find(calls, name, &outside_call::name); recorded != calls.end())
    return recorded->answer;
  if (!parts_.course.is_now())
    throw error{"it makes an outside call that was not made then"};
  parts_.need_recorded_calls();
  if (!parts_.request.begun) {
    if (parts_.request.check && !parts_.result.operations)
      parts_.result.operations = {{std::string{name}, repetition_key(parts_.request, name)}};
    parts_.result.begin = true;
    throw input_lacking{};
  }
  auto answer = run_effect(parts_, name, call);
  calls.push_back({std::string{name}, answer});
  if (const auto excess = find_excess(parts_.result)) {
    calls.pop_back();
    parts_.final_trace = trace_of_call(__builtin_return_address(0));
    fail_finally(parts_, name, with_remedy(*excess));
  }
  if (parts_.request.checkpoints) {
    const unwitnessed allowed;
    parts_.result.begin = true; // the turn must not continue, even if the handler catches an error from here
    if (!parts_.course.checkpoint || !parts_.course.checkpoint(calls.back()))
      throw input_lacking{};
    parts_.result.begin = false;
  }
  return answer;
}

} // namespace signet::bots
