#include "tools/cli/world/failing_work.hpp"

#include "step_rules.hpp"
#include "storage/views/read.hpp"

namespace signet::world {

void failing_work::note_result(const bots::turn_request& request, const bots::turn_result& result) {
  if (request.step) {
    if (!result.error)
      return;
    const auto& name = result.rule.outage;
    steps_[request.user][*request.step].error =
        (name.empty() ? "a step" : "the step \"" + name + "\"") + " is failing: " + *result.error + "\n" + result.trace;
    return;
  }
  auto& steps = steps_[request.user];
  if (const auto* mail = std::get_if<bots::actor_mail>(&request.cause);
      mail != nullptr && mail->actor.starts_with(bots::step_sender))
    steps.erase(static_cast<std::uint32_t>(std::stoul(mail->actor.substr(bots::step_sender.size()))));
  if (const auto& update = result.journal; update && update->what != bots::journal_update::kind::keep) {
    if (!update->continues)
      steps.clear();
    for (const auto& wanted : update->steps)
      steps[wanted.index] = {wanted.attempts > 0};
  }
  if (steps.empty())
    steps_.erase(request.user);
}

void failing_work::note_report(const tell_of_bot& report) {
  if (report.event == "turn_failed")
    counted_turns_[id_of_actor(report.actor)] = report.attempt;
  else if (report.event == "outage")
    outage_ = report.sentence;
  else if (report.event == "dead_letter")
    forget_uncounted_errors(id_of_actor(report.actor));
}

/// One of these steps may now wait for an operator. Any other notes its error again with its next attempt.
void failing_work::forget_uncounted_errors(const permalink& user) {
  for (auto& [index, each] : steps_[user])
    if (!each.is_counted)
      each.error.clear();
}

void failing_work::forget_finished(const storage::read_txn& txn) {
  std::erase_if(counted_turns_, [&](const auto& each) {
    return storage::read_conversation(txn, bot_, each.first).attempts != each.second;
  });
  std::erase_if(steps_, [&](const auto& each) { return !storage::read_open_work(txn, bot_, each.first).suspended; });
}

bool failing_work::has_counted_retry(const storage::read_txn& txn) {
  forget_finished(txn);
  const auto is_retried = [](const auto& each) { return each.second.is_counted && !each.second.error.empty(); };
  // Steps do not start while a turn of their handler is failing.
  return !counted_turns_.empty() || std::ranges::any_of(steps_, [&](const auto& each) {
    return std::ranges::any_of(each.second, is_retried) &&
           storage::read_conversation(txn, bot_, each.first).attempts == 0;
  });
}

std::map<permalink, std::string> failing_work::describe_steps(const storage::read_txn& txn) {
  forget_finished(txn);
  std::map<permalink, std::string> out;
  for (const auto& [user, steps] : steps_)
    for (const auto& [index, each] : steps)
      if (!each.error.empty())
        out.emplace(user, each.error);
  return out;
}

} // namespace signet::world
