// Of conversation_queue: mail between actors, and that who has called handles nothing but the answer or the deadline.
#include "actors/bots/conversation_queue.hpp"

namespace signet {

/// However many are in memory: they may all wait for this mail.
void conversation_queue::find_mail() {
  while (mail_arrived_ && ready_.size() < read_at_once) {
    const auto arrived = scene_.reads.mail_arrivals(mail_seen_, read_at_once);
    mail_arrived_ = arrived.size() == read_at_once;
    for (const auto& [user, answers] : arrived) {
      auto& to = find_or_add(user);
      (answers ? to.party.answered : to.more) = true;
      let_go(user);
    }
  }
}

void conversation_queue::add_mail(const permalink& user, conversation& to) {
  if (to.ahead.status != storage::conversation_status::running)
    return;
  const auto add = [&](mail_place& read) {
    const auto found = scene_.reads.mailbox(user, read, scene_.rules.tasks_read);
    for (const auto& place : found) {
      auto& cause = to.tasks.emplace_back();
      cause.what = bot_cause::kind::mail;
      cause.mail = read = place;
    }
    return found.size() == scene_.rules.tasks_read;
  };
  if (to.more && !to.party.actor.empty() && to.tasks.size() < scene_.rules.tasks_read / 2)
    to.more = add(to.mail_read);
  if (to.party.answered)
    to.party.answered = add(to.answer_read);
  if (!to.party.calling || to.running != 0)
    return;
  auto next = std::ranges::find_if(to.tasks, [](const bot_cause& each) { return ends_call(each) && each.mail.answers; });
  if (next == to.tasks.end())
    next = std::ranges::find_if(to.tasks, ends_call);
  if (next != to.tasks.end())
    std::rotate(to.tasks.begin(), next, next + 1);
}

bool conversation_queue::ends_call(const bot_cause& cause) { return cause.letter == 0 && (cause.mail.answers || cause.timer == bots::call_timer); }

void conversation_queue::follow_calls(conversation& what, const bot_turn& turn) {
  const auto& cause = turn.cause;
  if (turn.what == bot_turn::outcome::failed)
    return;
  if (ends_call(cause) && cause.mail.answers) {
    what.answer_done = cause.mail;
    what.answer_read = std::max(what.answer_read, cause.mail);
  } else if (ends_call(cause)) {
    what.party.calling.reset();
  } else if (cause.letter == 0) {
    what.mail_read = std::max(what.mail_read, cause.mail);
  }
  for (const auto& timer : turn.timers)
    if (timer.name == bots::call_timer)
      what.party.calling = value(timer.due) == 0 ? std::nullopt : std::optional<std::string>{as_text(timer.payload)};
}

} // namespace signet
