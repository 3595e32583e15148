// Of conversation_queue: messages, mail and timers are handled in the order in which they became due.
#include "actors/bots/conversation_queue.hpp"

#include <algorithm>

namespace signet {
namespace {

/// A message, a tell or a call.
bool is_input(const bot_cause& cause) {
  return cause.letter == 0 &&
         (cause.what == bot_cause::kind::message || (cause.what == bot_cause::kind::mail && !cause.mail.answers));
}

/// An operator waits for a retry, so it precedes all work except the running turn and the retries of earlier failures.
auto place_of_retry(conversation_queue::conversation& in, std::uint64_t letter) {
  auto& tasks = in.tasks;
  const auto is_earlier = [&](const bot_cause& each) { return each.letter != 0 && each.letter < letter; };
  const auto first_waiting = tasks.begin() + (in.running != 0 && !tasks.empty() ? 1 : 0);
  return std::max(first_waiting, std::find_if(tasks.rbegin(), tasks.rend(), is_earlier).base());
}

} // namespace

bool changes_timer(const bot_turn& turn, const bot_cause& cause) {
  return is_timer(cause) && std::ranges::count(turn.timers, cause.timer, &bot_timer::name) > 0;
}

void conversation_queue::read_inputs(const permalink& user, conversation& to) {
  if (!to.party.actor.empty()) {
    to.more = read_mail(user, to, to.mail_read);
    return;
  }
  const auto found = scene_.reads.queue(user, to.read, scene_.rules.tasks_read);
  to.more = found.size() == scene_.rules.tasks_read;
  for (const auto position : found)
    to.tasks.emplace_back().position = to.read = position;
}

void conversation_queue::insert_task(const permalink& user, conversation& to, bot_cause cause) {
  auto& tasks = to.tasks;
  const bool known = is_timer(cause) ? to.timers.contains(cause.timer) : std::ranges::find(tasks, cause) != tasks.end();
  // Dealt with, and not durable: the store still names it.
  const bool done = to.unwritten > 0 && std::ranges::any_of(ended_, [&](const ended_turn& each) {
                      return each.turn.user == user && each.turn.what != bot_turn::outcome::failed &&
                             (each.turn.cause == cause || changes_timer(each.turn, cause));
                    });
  if (known || done)
    return;
  auto place = cause.letter != 0 ? place_of_retry(to, cause.letter) : tasks.end();
  if (is_timer(cause)) {
    // A timer that was set in the past became due when it was set.
    const auto since =
        std::max(cause.due, find_timer_origin(cause.timer, cause.due, rows_of(user)).value_or(timer_origin{}).set_at);
    const auto is_first_bound = to.running != 0 || to.is_bound();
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

void conversation_queue::read_timers(const permalink& user, conversation& to) {
  for (auto& each : scene_.reads.timers_of(user, scene_.now.wall))
    insert_task(user, to, {.what = bot_cause::kind::timer, .timer = std::move(each.name), .due = each.at, .seal = {}});
}

void conversation_queue::order_tasks(const permalink& user, conversation& what) {
  auto& tasks = what.tasks;
  if (what.is_bound() || what.party.calling || tasks.front().letter != 0 || tasks.front().mail.answers)
    return;
  if (what.timers.empty() && has_unread_timers(kind_of(what.party.actor)))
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
  const auto first = what.timers.at(timer->timer) < scene_.reads.arrival_of(*input) ? timer : input;
  // The input moves ahead of the later timers, so that the next turn compares it without searching them again.
  if (first == timer && timer < input && std::all_of(timer, input, is_timer))
    std::rotate(timer + 1, input, input + 1);
  else
    std::rotate(std::min(timer, input), first, first + 1);
}

} // namespace signet
