#pragma once
// The scripts of the conformer, and what their steps share. conformer.py lists the steps.

#include "conformer.capnp.h"

#include <deque>
#include <nlohmann/json.hpp>
#include <signet/bot.hpp>

namespace conformer {

using nlohmann::json;
using signet::bots::context;

/// The local variables of a script.
struct script {
  std::string release;
  std::deque<json> steps;
  std::string last{};
  std::optional<Notes::Builder> held{};
  /// The members of the latest step "all", "first" or "one". A sleep has no call.
  std::vector<signet::bots::wait_handle> members{};
  std::vector<std::optional<signet::bots::call_answer<>>> calls{};
  std::optional<signet::bots::signal_wait<>> signal{};
  std::deque<json> undos{}; ///< their steps, in the order in which they would run

  script(std::string of, std::string_view text)
      : release{std::move(of)}, steps(json::parse(text).get<std::deque<json>>()) {}

  /// Loops and conditions are expanded here. Null: the script has ended.
  json next() {
    while (!steps.empty()) {
      json step = std::move(steps.front());
      steps.pop_front();
      if (step[0] != "only" && step[0] != "repeat")
        return step;
      for (auto number = step[0] == "repeat" ? step[1].get<std::size_t>() : std::size_t{step[1] == release}; number > 0;
           --number)
        steps.push_front(numbered(step[2], number));
    }
    return {};
  }

  static json numbered(json step, std::size_t number) {
    if (step.size() > 1 && step[1] == "#")
      step[1] = std::to_string(number);
    return step;
  }
};

inline signet::bots::typed_key key_of(const json& key) {
  using signet::bots::typed_key;
  if (key.is_array())
    return key.size() == 1 ? key_of(key[0]) : typed_key{key_of(key[0]), key_of(key[1])};
  return key.is_string() ? typed_key{key.get<std::string>()} : typed_key{key.get<std::int64_t>()};
}

inline json options_of(const json& step, std::size_t place = 3) {
  return step.size() > place ? step[place] : json::object();
}

inline signet::bots::parcel mail_of(context& c, const json& step) {
  const auto text = step[2].dump();
  auto mail = options_of(step).value("typed", false) ? c.make<Notes>([&](auto notes) { notes.setText(text); })
                                                     : signet::bots::parcel{text};
  if (const auto about = signet::permalink::parse(options_of(step).value("about", "")))
    mail = context::about(*about, mail);
  return options_of(step).value("impersonal", false) ? context::impersonal(mail) : mail;
}

template <class T = std::string_view>
signet::bots::call_answer<T> call_of(context& c, const json& step) {
  const auto options = options_of(step);
  return c.call<T>(options.value("kind", "box"), key_of(step[1]), mail_of(c, step),
                   std::chrono::milliseconds{options.value("within_ms", 600'000)});
}

/// The wait of a step "all", "first" or "one", with the timeout that the step names.
template <class Wait>
Wait limited(context& c, Wait wait, const json& step) {
  const auto options = options_of(step, 2);
  return options.contains("timeout_ms") ? c.timeout(wait, std::chrono::milliseconds{options.value("timeout_ms", 0)})
                                        : wait;
}

// conformer.cpp
/// Returns `last`.
std::string run_without_waits(context& c, script run);

// conformer_workflow.cpp
signet::bots::wait_group<void> tell_many(context& c, const json& step);
std::string describe(const signet::bots::call_failed& failure);
/// Sets the members and the calls of `run`.
void create_members(context& c, const json& members, script& run);
std::string result_of_member(const script& run, std::size_t index);
std::string results_of_members(const script& run);
/// Takes a step of the workflow API that does not wait. Returns whether the verb is one of these.
bool use_workflow(context& c, const std::string& verb, const json& step, script& run);

} // namespace conformer
