#include "actors/bots/scheduler/conversation_queue.hpp"

#include "actors/bots/scheduler/actor_turns.hpp"
#include "actors/bots/scheduler/cancellations.hpp"
#include "actors/bots/scheduler/client_replies.hpp"
#include "actors/bots/scheduler/outcomes.hpp"
#include "actors/bots/scheduler/recurring_timers.hpp"
#include "actors/bots/scheduler/signals.hpp"
#include "actors/bots/scheduler/turn_inputs.hpp"
#include "actors/bots/scheduler/turn_judge.hpp"
#include "actors/bots/scheduler/turn_spans.hpp"
#include "messages/entries/actor_request.hpp"
#include "messages/entries/subjects.hpp"
#include "storage/views/bots.hpp"

#include <algorithm>
#include <ranges>
#include <set>

namespace signet {
namespace {

bot_turn checkpoint_of(const bot_turn& turn) {
  bot_turn record;
  record.user = turn.user;
  record.number = turn.number;
  record.attempt = turn.attempt;
  record.cause = turn.cause;
  record.release = turn.release;
  record.now = turn.now;
  record.seed = turn.seed;
  record.what = bot_turn::outcome::checkpoint;
  record.marks = turn.marks;
  record.span = turn.span;
  record.marks.journal = journal_change::unchanged;
  return record;
}

/// Nothing would unload it, so its kind would have one place less for good.
[[maybe_unused]] bool holds_place_without_work(const loaded_conversation& what) {
  return what.admission.is_counted && what.tasks.empty() && !what.resumption && what.unwritten == 0 &&
         !what.state.is_queued() && !what.state.is_running();
}

/// A message to a subject goes to its owner, who finds the subject in `thread`.
void address_owners(bot_reads& reads, bot_turn& turn, std::vector<bots::outgoing>& messages) {
  for (std::uint32_t i = 0; i < messages.size(); ++i) {
    auto& message = messages[i];
    // The store may not know the subject of the request that this turn refuses.
    const bool is_own = turn.seed == seed_without_handler && message.to != turn.user;
    const auto recipient = is_own ? turn.user : reads.recipient_for(message.to);
    if (recipient == message.to)
      continue;
    turn.rows.push_back(encode(subject_mark{message.to, i}));
    if (message.thread.is_zero())
      message.thread = link{message.to.raw};
    message.to = recipient;
  }
}

void count_durable_turn(const ended_turn& durable, bot_picture& counts) {
  counts.messages += durable.messages.size();
  for (const auto& mail : durable.turn.mail)
    counts.calls += !mail.head.answers();
  counts.turns += durable.turn.what == bot_turn::outcome::done;
  counts.dead_letters += durable.turn.makes_letter();
}

} // namespace

void conversation_queue::step() {
  while (const auto user = retries_.take_due())
    update(*user);
  finder_.step();
}

void conversation_queue::forget() {
  conversations_.clear();
  ready_.clear();
  isolated_ready_.clear();
  unfinished_.clear();
  isolated_unfinished_.clear();
  awaiting_commit_.clear();
  unwritten_.clear();
  finder_.clear();
  retries_.clear();
  callbacks_.clear();
  deferred_timeouts_.clear();
  steps_.clear();
  cache_.clear();
  step_cache_.clear();
}

void conversation_queue::forget_handler(const permalink& user) {
  cache_.erase(user);
  step_cache_.erase(user);
}

/// work_finder then finds the durable ones again.
void conversation_queue::reset_steps() {
  steps_.clear();
  for (const auto& each : ended())
    steps_.follow_ended(each.turn);
}

/// After a deployment or an order of the operator. Running turns finish and count, and the order applies to later ones.
void conversation_queue::look_again(bool same_release) {
  std::vector<permalink> isolated;
  for (auto next = conversations_.begin(); next != conversations_.end();) {
    const auto at = next++;
    if (at->second.is_isolated() && same_release)
      isolated.push_back(at->first);
    if (at->second.state.is_running() || at->second.unwritten > 0)
      at->second.ahead = context_.reads.conversation(at->first);
    else
      unload(at);
  }
  for (const auto& each : ended())
    storage::move_on(conversations_.at(each.turn.user).ahead, each.turn);
  std::vector<permalink> killed;
  for (auto& [user, each] : conversations_) {
    each.follow_orders(context_.reads.party(context_.standing.id, user));
    if (each.party.status.killed != 0)
      killed.push_back(user);
  }
  cache_.clear(); // a cached handler would miss new settings, and keep what was erased
  step_cache_.clear();
  reset_steps();
  finder_.search_all();
  for (const auto& user : killed)
    update(user);
  for (const auto& user : isolated) {
    find_or_load(user).isolate();
    update(user);
  }
}

void conversation_queue::came_or_went(const permalink& user) {
  if (!context_.standing.program.wants_presence || !context_.reads.presence(user))
    return;
  find_or_load(user).cursors.may_have_presence = true;
  update(user);
}

void conversation_queue::find_retry(std::uint64_t letter) {
  for (auto& each : context_.reads.retries(letter, 1))
    if (each.cause.letter == letter)
      add_task(each.user, std::move(each.cause));
}

/// A conversation that was stopped has let go of its tasks, and the operator may already have ordered another retry.
void conversation_queue::find_work_after_retry(const bot_turn& turn) {
  for (auto& each : context_.reads.timers_of(turn.user, context_.now.wall))
    add_task(turn.user, cause_of_timer(std::move(each.name), each.at));
  finder_.search_seals();
  find_retry(turn.cause.letter);
}

loaded_conversation* conversation_queue::find(const permalink& user) {
  const auto found = conversations_.find(user);
  return found == conversations_.end() ? nullptr : &found->second;
}

loaded_conversation* conversation_queue::find_running(const permalink& user, std::uint64_t run) {
  auto* found = find(user);
  return found != nullptr && found->state.is_running(run) ? found : nullptr;
}

loaded_conversation& conversation_queue::load(const permalink& user) {
  assert(!conversations_.contains(user));
  auto& out = conversations_[user];
  out.ahead = context_.reads.conversation(user);
  out.cursors.message = out.ahead.handled;
  out.party = context_.reads.party(context_.standing.id, user);
  finder_.admit(user, out);
  return out;
}

loaded_conversation& conversation_queue::find_or_load(const permalink& user) {
  if (auto* known = find(user))
    return *known;
  auto& out = load(user);
  if (out.ahead.attempts == 0)
    return out;
  // The store does not say why the turn has failed. It may have ended its process, unless it has had more attempts than
  // the program allows, which only an outage explains.
  if (out.ahead.attempts < context_.standing.program.attempts_max)
    out.isolate();
  else
    out.retries.outages = out.ahead.attempts;
  retries_.schedule(user, out, is_aborted(user, out));
  return out;
}

/// Drops the turns of this user from the position `from` in ended(). No proposal may be open.
loaded_conversation& conversation_queue::reload(const permalink& user, std::size_t from) {
  unwritten_.remove(user, from);
  awaiting_commit_.erase(user);
  finder_.stop_counting(conversations_.at(user));
  conversations_.erase(user);
  auto& out = load(user);
  for (const auto& each : ended())
    if (each.turn.user == user)
      out.follow_turn(context_, each.turn);
  forget_handler(user);
  reset_steps();
  finder_.search_tasks();
  return out;
}

void conversation_queue::unload(conversation_map::iterator at) {
  assert(!at->second.state.is_running() && at->second.unwritten == 0);
  finder_.stop_counting(at->second);
  conversations_.erase(at);
}

void conversation_queue::add_task(const permalink& user, bot_cause cause) {
  auto& to = find_or_load(user);
  if (is_timer(cause) && cause.timer.is_of_step())
    steps_.add(user, cause.timer, cause.due);
  else
    tasks_.insert_task(user, to, std::move(cause));
  update(user);
}

/// A handler must learn which steps have finished before it is cancelled, or it would compensate for the wrong ones.
std::optional<bot_cause> conversation_queue::find_outcome_before_cancellation(const permalink& user,
                                                                              const loaded_conversation& what) {
  const auto& next = what.tasks.front();
  if (what.party.status.killed != 0)
    return std::nullopt;
  // cancel_timer is found before all other timers, and mail can be found before a backlog of them.
  const bool may_be_unread =
      next.timer.is<timers::cancellation>() || finder_.has_unread_timers(kind_of(what.party.actor));
  if (!may_be_unread && !steps_.next_outcome(user, what))
    return std::nullopt;
  if (!next.timer.is<timers::cancellation>()) {
    const auto content = context_.reads.content_of(user, next, false);
    if (const auto* mail = std::get_if<bots::actor_mail>(&content.what); mail == nullptr || !mail->cancels)
      return std::nullopt;
  }
  for (const auto& each : context_.reads.timers_of(user, bots::no_deadline))
    if (each.name.is<timers::step_outcome>())
      steps_.add(user, each.name, each.at);
  return steps_.next_outcome(user, what);
}

/// Answers and cancellations come first, and the deadline comes last.
std::optional<bot_cause> conversation_queue::find_resumption(const permalink& user, loaded_conversation& what) {
  if (!what.party.awaited || what.is_bound() || what.state.is_running() || !what.takes_answers())
    return std::nullopt;
  if (!what.tasks.empty() && what.ends_call(what.tasks.front()) &&
      !what.tasks.front().timer.is<timers::wait_deadline>())
    return find_outcome_before_cancellation(user, what);
  auto outcome = steps_.next_outcome(user, what);
  return outcome ? outcome : find_signal(context_, *this, user, what);
}

/// True if the next turn would be a timeout that overtakes the answer to a callback. Each commit checks this again.
bool conversation_queue::defer_timeout(const permalink& user, loaded_conversation& what) {
  if (what.resumption || what.is_bound() || !what.tasks.front().timer.is<timers::wait_deadline>() ||
      !what.party.awaited || what.party.awaited->signals.types.empty())
    return false;
  for (const auto& timer : context_.reads.timers_of(user, bots::no_deadline)) {
    if (!timer.name.is<timers::callback_expiry>())
      continue;
    if (callbacks_.has_answer(timer)) {
      deferred_timeouts_.insert(user);
      return true;
    }
    what.party.answered = true; // an answer may just have moved from the inbox to the mailbox
  }
  tasks_.refill(user, what, false);
  return false;
}

/// Whether it would soon be loaded again, or has too much to read again each time.
bool conversation_queue::is_worth_keeping(const permalink& user, const loaded_conversation& blocked) const {
  return std::max(blocked.timers.size(), blocked.cursors.signal.skipped) > context_.rules.tasks_read ||
         (!steps_.of(user).empty() && steps_.conversations() < context_.rules.conversations_max);
}

void conversation_queue::enqueue(const permalink& user, loaded_conversation& what) {
  tasks_.refill(user, what, finder_.recover_unread_tasks(what));
  what.resumption = find_resumption(user, what);
  if (!what.may_run(context_) || defer_timeout(user, what))
    return;
  what.state.enqueue();
  if (what.party.awaited) // step_runner may hold an outcome, which has to come first
    steps_.mark_changed(user);
  if (!what.is_isolated())
    return ready_.push(user, kind_of(what.party.actor));
  // A conversation that has not failed itself goes before those that have.
  const auto has_failed = [this](const permalink& other) {
    const auto* found = find(other);
    return found != nullptr && found->ahead.attempts > 0;
  };
  isolated_ready_.insert(
      what.ahead.attempts > 0 ? isolated_ready_.end() : std::ranges::find_if(isolated_ready_, has_failed), user);
}

void conversation_queue::update(const permalink& user) {
  const auto found = conversations_.find(user);
  if (found == conversations_.end())
    return;
  auto& what = found->second;
  if (what.unwritten == 0)
    what.memory.reset();
  enqueue(user, what);
  const bool nothing_to_do = what.tasks.empty() || (!what.takes_answers() && !what.has_task_of_operator());
  if (what.state.is_queued() || what.state.is_running() || what.unwritten != 0)
    return;
  const bool is_blocked =
      what.party.awaited && !what.is_bound() && (nothing_to_do || !what.ends_call(what.tasks.front()));
  if (is_blocked && is_worth_keeping(user, what))
    return finder_.stop_counting(what);
  if (is_blocked)
    finder_.note_unread_tasks(user, what);
  if (nothing_to_do || is_blocked)
    unload(found);
}

const bot_cause& conversation_queue::choose_task(const permalink& user, loaded_conversation& what) {
  assert(what.may_run(context_));
  if (what.resumption)
    return *what.resumption;
  tasks_.order_tasks(user, what, finder_.has_unread_timers(kind_of(what.party.actor)));
  return what.tasks.front();
}

bool conversation_queue::is_aborted(const permalink& user, const loaded_conversation& what) const {
  const auto& status = what.party.status;
  const bool is_killed = status.killed != 0 && status.killed == status.turn.id;
  return what.ahead.attempts > 0 && (is_killed || find_row(abort_key(what.ahead.turn + 1), rows_of(user)));
}

void conversation_queue::start_run(turn_in_progress& what, loaded_conversation& where) {
  what.id = next_id();
  where.state.start_run(what.id);
}

void conversation_queue::run_again(turn_in_progress what) {
  auto& where = conversations_.at(what.turn.user);
  start_run(what, where);
  const auto user = what.turn.user;
  if (where.party.work.begun && where.unwritten > 0)
    awaiting_commit_.insert_or_assign(user, std::move(what));
  else
    unfinished(where.is_isolated()).push_back(std::move(what));
}

void conversation_queue::add_checkpoint(turn_in_progress& what, std::span<const bot_outside_call> results) {
  what.turn.marks.begun = true;
  auto record = checkpoint_of(what.turn);
  end_span(context_, record);
  record.rows = what.checkpoints.next_rows(what.turn, results);
  auto& where = conversations_.at(record.user);
  where.state.start_run(what.id);
  where.follow_turn(context_, unwritten_.push({std::move(record), {}}).turn);
}

void conversation_queue::end_turn(bot_turn turn, std::vector<bots::outgoing> messages,
                                  std::optional<turn_checkpoints> checkpoints) {
  auto& where = conversations_.at(turn.user);
  assert(!where.state.is_running() && !where.state.is_queued());
  auto results = turn.outside;
  end_span(context_, turn);
  address_owners(context_.reads, turn, messages);
  if (auto final_checkpoints = checkpoints)
    final_checkpoints->move_results_to_rows(turn);
  if (turn.is_final())
    set_next_run(context_, *this, turn, checkpoints ? checkpoints->attempt_time() : turn.now);
  append_replies(context_, turn, messages);
  // Mail waits only if its sender's kind has the backlog, which must not delay other kinds.
  const bool can_wait = turn.what == bot_turn::outcome::done && !turn.letter && messages.empty() &&
                        turn.timers.empty() && results.empty() && !turn.marks.keeps_wait &&
                        (turn.mail.empty() || ready_.size_of(kind_of(where.party.actor)) >= context_.rules.backlog_min);
  const auto& added = unwritten_.push({.turn = std::move(turn),
                                       .messages = std::move(messages),
                                       .checkpoints = std::move(checkpoints),
                                       .results = std::move(results),
                                       .can_wait = can_wait});
  where.follow_turn(context_, added.turn);
  steps_.follow_ended(added.turn);
  if (!where.party.work.suspended)
    forget_handler(added.turn.user);
  loops_.observe(where, added);
  enqueue(added.turn.user, where);
}

void conversation_queue::fail_turn(turn_in_progress what, std::string_view error, std::string_view trace,
                                   const bots::failure_rule& rule) {
  auto& turn = what.turn;
  auto& where = conversations_.at(turn.user);
  if (retries_.record_failure(where, what, error, trace, rule))
    return run_again(std::move(what));
  if (what.is_given_up() && !what.inputs)
    load_inputs(context_, *this, where, what);
  if (what.is_given_up())
    settle_failure(context_, where, *what.inputs, rule, turn);
  if (what.is_given_up() && turn.cause.mail.answers)
    note_cancellation(context_, *this, context_.reads.content_of(turn.user, turn.cause, false).what, turn);
  end_turn(std::move(turn), {}, std::move(what.checkpoints));
}

void conversation_queue::reject_turn(turn_in_progress what, std::string_view error, letter_kind kind) {
  auto& turn = what.turn;
  turn.what = bot_turn::outcome::set_aside;
  add_letter(context_, kind, person_behind(conversations_.at(turn.user), *what.inputs, turn), turn);
  turn.error = clean(error, bot_error_bytes_max);
  ++context_.counts.failures;
  context_.orders.emplace_back(tell_of_bot{
      "dead_letter", name_as_actor(conversations_.at(turn.user).party.actor, turn.user), turn.error, {}, turn.attempt});
  end_turn(std::move(turn), {});
}

void conversation_queue::written(std::size_t count) {
  std::vector<permalink> users{deferred_timeouts_.begin(), deferred_timeouts_.end()};
  deferred_timeouts_.clear();
  std::vector<bot_turn> retries;
  for (; count > 0; --count) {
    auto durable = unwritten_.pop();
    const auto& turn = durable.turn;
    count_durable_turn(durable, context_.counts);
    finder_.follow(turn);
    steps_.follow_durable(turn, context_.now.wall);
    auto& where = conversations_.at(turn.user);
    assert(where.unwritten > 0);
    where.cursors.may_have_presence = true;
    if (--where.unwritten == 0) {
      where.has_unwritten_signal = where.has_unwritten_letter = false;
      if (auto waiting = awaiting_commit_.extract(turn.user))
        unfinished(where.is_isolated()).push_back(std::move(waiting.mapped()));
    }
    if (turn.what == bot_turn::outcome::failed)
      retries_.schedule(turn.user, where, is_aborted(turn.user, where));
    users.push_back(turn.user);
    if (turn.cause.letter != 0 && turn.is_final())
      retries.push_back(std::move(durable.turn));
  }
  for (const auto& turn : retries)
    find_work_after_retry(turn);
  for (const auto& user : users)
    update(user);
}

void conversation_queue::take_back(std::size_t at, std::size_t message, const std::string& why) {
  if (message >= count_handler_messages(ended()[at].turn)) // its client has just been erased
    return unwritten_.remove_replies_of(at);
  auto turn = ended()[at].turn;
  if (turn.continues_step()) { // the step counts, and the turn fails when it has run again
    auto& where = reload(turn.user, at);
    where.state.dequeue(context_.now.steady);
    return end_turn(without_continuation(turn), {});
  }
  auto checkpoints = ended()[at].checkpoints.value(); // a turn with messages has run a handler
  turn.outside = ended()[at].results;
  std::erase_if(turn.rows, [](const bot_row_change& row) { return is_checkpoint_key(row.key); });
  reload(turn.user, at);
  turn.messages = 0;
  turn.audiences.clear();
  if (turn.what == bot_turn::outcome::set_aside) // the mail and timers of its dead-letter handler still count
    return end_turn(std::move(turn), {}, std::move(checkpoints));
  turn.seals.clear();
  turn.timers.clear();
  turn.state.reset();
  turn.mail.clear();
  turn.rows.clear();
  turn.reads.clear();
  if (turn.span)
    turn.span->wait = invocation_state::none;
  turn.marks.journal = journal_change::unchanged;
  turn.marks.ended = invocation_end::none;
  turn.marks.shields = turn.pause = false;
  turn.letter.reset();
  fail_turn({.turn = std::move(turn), .checkpoints = std::move(checkpoints)}, why);
}

bool conversation_queue::drop_turns_of_erased() {
  std::set<permalink> erased;
  for (const auto& each : ended())
    if (const auto* known = find(each.turn.user);
        known != nullptr && !known->is_erased && context_.reads.is_erased(each.turn.user))
      erased.insert(each.turn.user);
  for (const auto& user : erased) {
    reload(user, 0).is_erased = true;
    update(user);
  }
  return !erased.empty();
}

void conversation_queue::show(bot_picture& out) const {
  out.conversations = conversations_.size();
  out.unwritten = ended().size();
  out.backing_off = retries_.size();
  out.restless = loops_.find_looping();
  assert(std::ranges::none_of(conversations_ | std::views::values, holds_place_without_work));
  for (const auto& [user, each] : conversations_)
    if (const auto& service = each.retries.outage;
        !service.empty() && (out.outages.size() < reported_outages_max || out.outages.contains(service)))
      ++out.outages[service];
}

} // namespace signet
