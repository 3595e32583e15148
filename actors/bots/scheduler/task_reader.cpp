#include "actors/bots/scheduler/task_reader.hpp"

#include <algorithm>

namespace signet {
namespace {

/// A message, a tell or a call.
bool is_input(const bot_cause& cause) {
  return cause.letter == 0 &&
         (cause.what == bot_cause::kind::message || (cause.what == bot_cause::kind::mail && !cause.mail.answers));
}

/// An operator waits for a retry or a call, so it precedes all work except the running turn, the retries of earlier
/// failures and earlier calls.
auto place_of_order(loaded_conversation& in, const bot_cause& order) {
  auto& tasks = in.tasks;
  const auto is_earlier = [&](const bot_cause& each) {
    return is_from_operator(each) && (order.letter == 0 ? each.letter == 0 : each.letter < order.letter);
  };
  const auto first_waiting = tasks.begin() + (in.state.is_running() && !tasks.empty() ? 1 : 0);
  return std::max(first_waiting, std::find_if(tasks.rbegin(), tasks.rend(), is_earlier).base());
}

} // namespace

void task_reader::refill(const permalink& user, loaded_conversation& to, bool with_timers) const {
  if (to.cursors.may_have_inputs && to.tasks.size() < context_.rules.tasks_read / 2 &&
      to.ahead.status == storage::conversation_status::running)
    read_inputs(user, to);
  if (with_timers)
    read_timers(user, to);
  add_answers(user, to);
  if (to.cursors.may_have_presence && context_.standing.program.wants_presence)
    add_presence(user, to);
  const auto& bound = to.ahead.cause;
  if (to.is_bound() && !to.state.is_running() && (to.tasks.empty() || to.tasks.front() != bound)) {
    std::erase(to.tasks, bound);
    to.tasks.push_front(bound);
    if (is_timer(bound))
      to.timers.emplace(bound.timer, bound.due);
  }
}

void task_reader::read_inputs(const permalink& user, loaded_conversation& to) const {
  if (!to.party.actor.empty()) {
    do
      to.cursors.may_have_inputs = read_mail(user, to, to.cursors.mail);
    while (to.cursors.may_have_inputs && to.tasks.empty()); // all that was read had been taken as signals
    return;
  }
  const auto found = context_.reads.queue(user, to.cursors.message, context_.rules.tasks_read);
  to.cursors.may_have_inputs = found.size() == context_.rules.tasks_read;
  for (const auto position : found)
    to.tasks.emplace_back().position = to.cursors.message = position;
}

/// Whether the store may hold more.
bool task_reader::read_mail(const permalink& user, loaded_conversation& to, mail_place& read) const {
  const auto found = context_.reads.mailbox(user, read, context_.rules.tasks_read);
  for (const auto& place : found) {
    auto& cause = to.tasks.emplace_back();
    cause.what = bot_cause::kind::mail;
    cause.mail = read = place;
    if (to.cursors.has_taken_signals && to.unwritten > 0 && unwritten_.has_handled(user, cause))
      to.tasks.pop_back();
  }
  return found.size() == context_.rules.tasks_read;
}

void task_reader::read_timers(const permalink& user, loaded_conversation& to) const {
  for (auto& each : context_.reads.timers_of(user, context_.now.wall))
    if (!each.name.is_of_step())
      insert_task(user, to,
                  {.what = bot_cause::kind::timer, .timer = std::move(each.name), .due = each.at, .seal = {}});
}

void task_reader::add_answers(const permalink& user, loaded_conversation& to) const {
  if (!to.takes_answers())
    return;
  if (to.party.answered)
    to.party.answered = read_mail(user, to, to.cursors.answer);
  // Answers come first also if the actor does not wait, because a cancellation overtakes the mail that it cancels.
  if (to.state.is_running() || to.tasks.empty() || (!to.party.awaited && is_from_operator(to.tasks.front())))
    return;
  const auto is_answer = [](const bot_cause& each) { return each.letter == 0 && each.mail.answers; };
  auto next = to.cursors.answer > to.cursors.answer_done ? std::ranges::find_if(to.tasks, is_answer) : to.tasks.end();
  if (next == to.tasks.end() && to.party.awaited)
    next = std::ranges::find_if(to.tasks, [&](const bot_cause& each) { return to.ends_call(each); });
  if (next != to.tasks.end())
    std::rotate(to.tasks.begin(), next, next + 1);
}

/// Adds one change of presence at a time, so that they stay in order. If the bot is far behind, it is told only whether
/// the user is online now.
void task_reader::add_presence(const permalink& user, loaded_conversation& to) const {
  const auto is_presence = [](const bot_cause& each) { return each.letter == 0 && each.change != 0; };
  if ((to.has_other_tasks_than_timers() && std::ranges::any_of(to.tasks, is_presence)) ||
      (to.is_bound() && is_presence(to.ahead.cause)))
    return;
  to.cursors.may_have_presence = false;
  const auto row = context_.reads.presence(user);
  const auto told = std::max(to.cursors.presence_done, row ? row->told : 0);
  if (!row || row->newest <= told)
    return;
  const auto behind = row->newest - told;
  bot_cause cause;
  cause.change = behind <= context_.rules.changes_told ? told + 1 : row->newest - (behind + 1) % 2;
  cause.what = row->online_after(cause.change) ? bot_cause::kind::online : bot_cause::kind::offline;
  to.tasks.push_back(std::move(cause));
}

void task_reader::insert_task(const permalink& user, loaded_conversation& to, bot_cause cause) const {
  auto& tasks = to.tasks;
  const bool known = is_timer(cause) ? to.timers.contains(cause.timer) : std::ranges::find(tasks, cause) != tasks.end();
  if (known || (to.unwritten > 0 && unwritten_.has_handled(user, cause)))
    return;
  auto place = is_from_operator(cause) ? place_of_order(to, cause) : tasks.end();
  if (is_timer(cause) && is_from_operator(cause)) {
    to.timers.emplace(cause.timer, wall_ms{});
  } else if (is_timer(cause)) {
    // A timer that was set in the past became due when it was set.
    const auto since = std::max(
        cause.due, find_timer_origin(cause.timer, cause.due, unwritten_.rows_of(user)).value_or(timer_origin{}).set_at);
    const auto is_first_bound = to.state.is_running() || to.is_bound();
    for (auto at = tasks.end(); at - tasks.begin() > (is_first_bound ? 1 : 0);) {
      if (!is_timer(*--at))
        continue;
      if (std::tie(to.timers.at(at->timer), at->due, at->timer) <= std::tie(since, cause.due, cause.timer))
        break;
      place = at;
    }
    to.timers.emplace(cause.timer, since);
  }
  tasks.insert(place, std::move(cause));
}

void task_reader::order_tasks(const permalink& user, loaded_conversation& what, bool has_unread_timers) const {
  auto& tasks = what.tasks;
  if (what.is_bound() || what.party.awaited || is_from_operator(tasks.front()) || tasks.front().mail.answers)
    return;
  if (what.timers.empty() && has_unread_timers)
    read_timers(user, what);
  if (what.timers.empty())
    return;
  if (!what.has_other_tasks_than_timers() || std::ranges::none_of(tasks, is_input))
    read_inputs(user, what);
  if (!what.has_other_tasks_than_timers())
    return;
  const auto timer = std::ranges::find_if(tasks, is_timer), input = std::ranges::find_if(tasks, is_input);
  if (timer == tasks.end() || input == tasks.end())
    return;
  const auto first = what.timers.at(timer->timer) < context_.reads.arrival_of(*input) ? timer : input;
  // The input moves ahead of the later timers, so that the next turn compares it without searching them again.
  if (first == timer && timer < input && std::all_of(timer, input, is_timer))
    std::rotate(timer + 1, input, input + 1);
  else
    std::rotate(std::min(timer, input), first, first + 1);
}

} // namespace signet
