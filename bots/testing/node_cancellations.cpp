// Cancellations in the test environment: which invocation and which waiting mail they reach.
#include "node.hpp"

#include <algorithm>

namespace signet::testing {
namespace {

/// Null: the cause is no cancellation.
const bots::actor_mail* cancellation_in(const waiting& cause) {
  const auto* mail = std::get_if<bots::actor_mail>(&cause.what);
  return mail != nullptr && mail->cancels ? mail : nullptr;
}

bool is_of_operator(const bots::actor_mail& cancel) { return cancel.actor.empty(); }

/// Whether the sender of `cancel` has sent `work` before it, and names it.
bool reaches(const waiting& cancel, const waiting& work) {
  const auto& named = *cancellation_in(cancel);
  const auto* mail = std::get_if<bots::actor_mail>(&work.what);
  return mail != nullptr && work.order < cancel.order && mail->bot == named.bot && mail->actor == named.actor &&
         (named.call == 0 || named.call == mail->call);
}

} // namespace

bool is_cancellation(const waiting& cause) { return cancellation_in(cause) != nullptr; }

bool cancels(const waiting& cause, const invocation& suspended) {
  const auto* cancel = cancellation_in(cause);
  if (cancel == nullptr || cause.letter != 0)
    return cancel != nullptr;
  if (is_of_operator(*cancel))
    return cancel->call == suspended.first_number;
  return !suspended.was_cancelled && suspended.origin && reaches(cause, *suspended.origin);
}

void node::remove_cancelled_mail(bot_at_work& bot, conversation& where, const waiting& cause) {
  if (!is_cancellation(cause) || cause.letter != 0)
    return;
  const auto is_cancelled = [&](const waiting& work) { return reaches(cause, work); };
  std::vector<bots::actor_mail> calls;
  for (const auto& work : where.messages)
    if (is_cancelled(work) && std::get<bots::actor_mail>(work.what).kind == bots::mail_kind::call)
      calls.push_back(std::get<bots::actor_mail>(work.what));
  std::erase_if(where.messages, is_cancelled);
  std::erase_if(where.delayed_tells, is_cancelled);
  for (const auto& call : calls)
    post(bot, where, bots::refusal_of(call, bots::cancelled_call_sentence), cause.depth + 1);
}

void node::cancel(conversation& where) {
  const bool is_suspended = where.suspended && where.suspended->steps != nullptr;
  const bool is_pending = is_suspended && std::ranges::any_of(where.answers, [&](const waiting& each) {
                            return cancels(each, *where.suspended) && is_of_operator(*cancellation_in(each));
                          });
  if (where.failed && (!is_suspended || is_pending)) {
    where.is_aborted = true;
    where.failed->at_ms = now_ms_;
    return list(where);
  }
  if (!is_suspended)
    throw failure{name_of(where.user) + " has no suspended invocation to cancel"};
  if (is_pending)
    return;
  auto mail = bots::cancellation();
  mail.call = where.suspended->first_number;
  mail.id = std::to_string(++last_order_);
  where.answers.push_back({now_ms_, last_order_, std::move(mail)});
  list(where);
}

} // namespace signet::testing
