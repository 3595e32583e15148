// Of conversation_queue: mail between actors, and that who has called handles nothing but the answer or the deadline.
#include "actors/bots/conversation_queue.hpp"

namespace signet {

/// Whether the store may hold more.
bool conversation_queue::read_mail(const permalink& user, conversation& to, mail_place& read) {
  const auto found = scene_.reads.mailbox(user, read, scene_.rules.tasks_read);
  for (const auto& place : found) {
    auto& cause = to.tasks.emplace_back();
    cause.what = bot_cause::kind::mail;
    cause.mail = read = place;
  }
  return found.size() == scene_.rules.tasks_read;
}

/// The retry of one dead letter may wait for a call while the conversation stands at another.
bool conversation_queue::takes_answers(const conversation& what) const {
  using enum storage::conversation_status;
  return what.ahead.status == running || (what.ahead.status == stopped && what.party.calling && scene_.has_journals);
}

void conversation_queue::add_answers(const permalink& user, conversation& to) {
  if (!takes_answers(to))
    return;
  if (to.party.answered)
    to.party.answered = read_mail(user, to, to.answer_read);
  // Answers come first also if the actor does not wait, because a cancellation overtakes the mail that it cancels.
  if (to.running != 0 || to.tasks.empty() || (!to.party.calling && to.tasks.front().letter != 0))
    return;
  const auto is_answer = [](const bot_cause& each) { return each.letter == 0 && each.mail.answers; };
  auto next = to.answer_read > to.answer_done ? std::ranges::find_if(to.tasks, is_answer) : to.tasks.end();
  if (next == to.tasks.end() && to.party.calling)
    next = std::ranges::find_if(to.tasks, [&](const bot_cause& each) { return ends_call(to, each); });
  if (next != to.tasks.end())
    std::rotate(to.tasks.begin(), next, next + 1);
}

bool conversation_queue::ends_call(const conversation& what, const bot_cause& cause) {
  return cause.letter == 0 && (cause.mail.answers || (what.party.calling && (cause.timer == what.party.deadline() ||
                                                                             cause.timer == cancel_timer)));
}

void conversation_queue::follow_calls(conversation& what, const bot_turn& turn) {
  const auto& cause = turn.cause;
  const bool is_end_of_call = ends_call(what, cause);
  if (scene_.has_journals)
    storage::follow_turn(what.party.work, turn, scene_.reads.invocation_of(turn.user, cause.letter));
  if (turn.what == bot_turn::outcome::failed)
    return;
  if (is_end_of_call && cause.mail.answers) {
    what.answer_done = cause.mail;
    what.answer_read = std::max(what.answer_read, cause.mail);
  } else if (is_end_of_call && cause.timer != cancel_timer) {
    what.party.calling.reset();
  } else if (cause.letter == 0) {
    what.mail_read = std::max(what.mail_read, cause.mail);
  }
  for (const auto& timer : turn.timers) {
    if (timer.name != deadline_timer && timer.name != legacy_deadline_timer)
      continue;
    if (value(timer.due) == 0)
      what.party.calling.reset();
    else if (timer.name == deadline_timer || storage::makes_call(turn))
      what.party.calling = as_text(timer.payload);
  }
}

/// Takes over what an operator can change of the unfinished work. The rest is ahead of the store.
void conversation_queue::follow_orders(const permalink& user, conversation& what) {
  auto& work = what.party.work;
  const auto stored = scene_.reads.party(scene_.standing.id, user).work;
  if (work.suspended && stored.suspended && stored.suspended->id == work.suspended->id && stored.suspended->moved) {
    work.suspended->release = stored.suspended->release;
    work.suspended->moved = true;
  }
  if (work.begun && stored.begun && stored.begun->turn == work.begun->turn)
    work.begun = stored.begun;
  if (what.ahead.cause == bot_cause{}) // its dead letter was dropped
    work.begun.reset();
}

row_scan conversation_queue::rows_of(const permalink& user) const {
  return [this, user](const std::string& from, const std::function<bool(bot_row_change)>& visit) {
    const auto stored = [&](const std::string& first, const auto& take) { scene_.reads.rows(user, first, take); };
    rows_ahead_.scan(user, from, stored, visit);
  };
}

} // namespace signet
