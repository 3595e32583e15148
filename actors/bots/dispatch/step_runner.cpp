#include "actors/bots/dispatch/step_runner.hpp"

#include "actors/bots/scheduler/actor_turns.hpp"
#include "actors/bots/scheduler/outcomes.hpp"
#include "actors/bots/scheduler/turn_judge.hpp"
#include "actors/bots/scheduler/turn_spans.hpp"
#include "messages/util/hooks.hpp"
#include "storage/views/level.hpp"

namespace signet {
namespace {

/// After so many lost processes a step runs alone.
constexpr std::uint8_t step_crashes_max = 3;
/// An outage must not cost one replay for each member of a large group.
constexpr std::size_t replayed_failures_max = 100;

/// Whether a turn without a handler can be written now.
bool is_between_turns(const loaded_conversation& where) { return !where.state.is_running() && !where.is_bound(); }

bots::turn_result failed_attempt(std::string error) {
  bots::turn_result out;
  out.error = std::move(error);
  return out;
}

} // namespace

void step_runner::step() {
  while (!deadlines_.empty() && deadlines_.begin()->first <= context_.now.steady) {
    const auto overdue = runs_.at(deadlines_.begin()->second);
    interrupt(overdue);
    if (overdue->second.state == attempt::phase::continuing) {
      end_continuation(overdue);
      continue;
    }
    overdue->second.has_timed_out = true;
    finish(overdue, failed_attempt("it took longer than " +
                                   std::to_string(overdue->second.stored.progress.wanted.timeout_ms) + " ms"));
  }
  while (const auto host = hosts_.find_blocked()) {
    bot_host_ended blocked{host, "a step blocks its event loop"};
    on(blocked);
  }
  to_review_.merge(queue_.steps().take_changed());
  for (const auto& user : std::exchange(to_review_, {}))
    review(user);
  hosts_.step();
}

steady_ms step_runner::next_step() const {
  return to_review_.empty() ? std::min(hosts_.next_step(), deadlines_.empty() ? never : deadlines_.begin()->first)
                            : context_.now.steady;
}

void step_runner::look_again() {
  queued_.clear(); // an operator may have moved them to another release
  for (const auto& [user, each] : failing_)
    to_review_.insert(user);
  for (auto& [key, each] : attempts_) {
    to_review_.insert(key.first);
    if (each.state == attempt::phase::queued)
      each.state = attempt::phase::unqueued;
  }
}

void step_runner::stop_all() {
  hosts_.stop_all();
  runs_.clear();
  deadlines_.clear();
  attempts_.clear();
  failing_.clear();
  to_review_.clear();
  look_again();
}

void step_runner::show(bot_picture& out) const {
  out.running += runs_.size();
  out.is_idle = out.is_idle && runs_.empty();
  for (const auto& [user, each] : failing_)
    if (out.outages.size() < reported_outages_max || out.outages.contains(each.name))
      ++out.outages[each.name];
}

void step_runner::review(const permalink& user) {
  auto& where = queue_.find_or_load(user);
  review_attempts(user, where);
  review_timers(user, where);
  if (const auto found = failing_.find(user); found != failing_.end() && !awaits_step(where, found->second.step))
    failing_.erase(found);
  if (!where.party.work.suspended)
    cache_.erase(user);
  queue_.update(user);
}

/// Another runner may have recorded the step meanwhile, and kept its wait for the next one.
bool step_runner::is_awaited(const attempt& what, const loaded_conversation& where) const {
  return awaits_step(where, what.step) &&
         (what.stored.company != step_company::nothing || what.length == 0 ||
          what.length == where.party.work.suspended->steps || SIGNET_BUG("LATE_OUTCOME"));
}

void step_runner::review_attempts(const permalink& user, loaded_conversation& where) {
  for (auto next = attempts_.lower_bound({user, {}}); next != attempts_.end() && next->first.first == user;) {
    const auto at = next++;
    // A deadline or a cancellation must not overtake a step that has finished.
    if (at->second.state == attempt::phase::continuing && (where.state.is_queued() || !is_awaited(at->second, where))) {
      interrupt(at);
      at->second.state = attempt::phase::ended;
    }
    const bool has_ended = at->second.state == attempt::phase::ended;
    if (!has_ended && !is_awaited(at->second, where))
      interrupt(at);
    else if (has_ended && is_between_turns(where)) // also for a dead letter, whose retry needs the result
      record(at->first, at->second, where);
    else
      continue;
    attempts_.erase(at);
  }
}

void step_runner::review_timers(const permalink& user, loaded_conversation& where) {
  due_steps::timer_map unawaited;
  for (const auto& [name, timer] : queue_.steps().of(user)) {
    if (timer.is_handled)
      continue;
    if (!awaits_step(where, timer.step))
      unawaited.emplace(name, timer);
    else if (!name.is<timers::step_outcome>() && may_start(where, timer.step))
      enqueue({user, name}, timer, where);
  }
  if (unawaited.empty() || !is_between_turns(where) || context_.reads.is_erased(user))
    return;
  const auto& suspended = where.party.work.suspended;
  for (const auto& [name, timer] : unawaited)
    if ((suspended && suspended->id == timer.step.invocation) ||
        !has_journal(timer.step.invocation, queue_.rows_of(user)))
      queue_.end_turn(begin_turn({user, name}, timer.due, where), {});
    else if (where.unwritten == 0) // it belongs to a dead letter, and is found again after a retry or a drop
      queue_.steps().remove(user, name);
}

void step_runner::enqueue(const attempt_key& key, const due_steps::timer& timer, const loaded_conversation& where) {
  const auto known = attempts_.find(key);
  if (known != attempts_.end() && known->second.state != attempt::phase::unqueued)
    return;
  auto stored = read_attempt(key, timer.due);
  if (!stored)
    return;
  if (known != attempts_.end())
    stored->crashes = known->second.stored.crashes;
  attempts_.insert_or_assign(key, attempt{timer.step, timer.due, *stored, attempt::phase::queued});
  queued_[pool_for(where, stored->crashes)].push_back(key);
}

std::optional<stored_attempt> step_runner::read_attempt(const attempt_key& key, wall_ms due) const {
  const auto content = context_.reads.content_of(key.first, cause_of_timer(key.second, due), false);
  return decode_attempt(key.second.step(), std::get<bots::timer_fired>(content.what).payload);
}

/// A turn that has acted or failed may already have left the wait. Outcomes precede an overdue deadline, so new
/// attempts could delay it without end. A cancellation that is waiting for its turn must not be overtaken.
bool step_runner::may_start(const loaded_conversation& where, const step_id& step) const {
  if (where.party.status.killed != 0 || where.timers.contains(timers::cancellation{}) ||
      (!where.tasks.empty() && where.ends_call(where.tasks.front())))
    return false;
  return !is_draining_ && !context_.standing.row.paused && where.takes_answers() && !where.is_bound() &&
         awaits_step(where, step) && context_.now.wall < where.party.awaited->deadline;
}

step_pool step_runner::pool_for(const loaded_conversation& where, std::uint8_t crashes) const {
  step_pool out{where.party.work.suspended.value().release};
  if (out.release != context_.standing.row.release && !context_.reads.program_of(out.release))
    out.release = context_.standing.row.release;
  if (crashes >= step_crashes_max) {
    out.number = step_pool::isolated;
  } else if (crashes > 0) {
    std::array<std::uint8_t, 1> drawn{};
    context_.random.fill(drawn);
    out.number = static_cast<std::uint8_t>(1 + drawn[0] % (step_pool::isolated - 1));
  }
  return out;
}

void step_runner::start_queued() {
  for (auto& [pool, waiting] : queued_)
    for (; !waiting.empty() && queue_.takes_more(); waiting.pop_front()) {
      const auto at = attempts_.find(waiting.front());
      if (at == attempts_.end() || at->second.state != attempt::phase::queued)
        continue;
      const auto& user = waiting.front().first;
      const bool has_left_queue = start(pool, at, queue_.find_or_load(user));
      queue_.update(user);
      if (!has_left_queue)
        break;
    }
  std::erase_if(queued_, [](const auto& each) { return each.second.empty(); });
}

/// False: it has to wait for a host.
bool step_runner::start(const step_pool& pool, attempt_map::iterator at, const loaded_conversation& where) {
  const auto user = at->first.first;
  auto& what = at->second;
  if (!may_start(where, what.step)) {
    attempts_.erase(at);
    return true;
  }
  const auto [invocation, wait, index] = what.step;
  what.length = what.stored.company == step_company::nothing ? where.party.work.suspended->steps : wait;
  if (const auto* ahead = cache_.find(user, invocation); ahead != nullptr && ahead->seen > what.length)
    cache_.erase(user);
  const auto* cached = cache_.find(user, invocation);
  what.host = hosts_.choose(pool, cached != nullptr ? cached->host : 0);
  if (what.host == 0)
    return false;
  run_bot_step order{what.host, {}};
  auto& request = order.request;
  const auto& use = request.cache.emplace(cache_.use(user, invocation, what.host));
  auto summary = use.from > 0 ? cached->summary : journal{};
  if (use.from < what.length) {
    auto read =
        load_journal(queue_.owner_of(user), {.id = invocation, .steps = what.length}, queue_.rows_of(user), use.from);
    if (read.steps.empty()) { // it was erased, and apply has set the timer that ends the wait
      attempts_.erase(at);
      return true;
    }
    summary = {.about = read.about, .size_bytes = summary.size_bytes + read.size_bytes, .skipped = what.length};
    request.journal = std::move(read.steps);
  }
  request.id = what.run = queue_.next_id();
  request.contract = bots::contract_of_journals;
  request.actor = where.party.actor;
  request.step = index;
  request.moved = where.party.work.suspended->moved || pool.release != where.party.work.suspended->release;
  order.trace = where.party.status.wait.trace;
  order.tracestate = find_tracestate(order.trace, invocation, queue_.rows_of(user));
  what.state = attempt::phase::running;
  what.about = summary.about;
  what.started = context_.now.wall;
  what.origin = where.party.status.wait.trace.origin;
  what.is_from_cache = use.from > 0;
  what.deadline = context_.now.steady + what.stored.progress.wanted.timeout_ms;
  cache_.keep(user, invocation, what.host, use.key, std::move(summary));
  what.continuation =
      step_continuation::offer(context_, queue_, user, cause_of_timer(at->first.second, what.due), what.stored, order);
  hosts_.add_run(what.host, what.run);
  runs_.emplace(what.run, at);
  deadlines_.emplace(what.deadline, what.run);
  context_.orders.emplace_back(std::move(order));
  return true;
}

/// Queues the attempt again without counting it.
void step_runner::restart(attempt_map::iterator at) {
  at->second.state = attempt::phase::unqueued;
  at->second.continuation.reset();
  cache_.erase(at->first.first);
  to_review_.insert(at->first.first);
}

step_runner::attempt_map::iterator step_runner::end_run(std::uint64_t run) {
  const auto at = runs_.extract(run).mapped();
  deadlines_.erase({at->second.deadline, run});
  return at;
}

/// The function may keep running and use the variables of its handler, so no later step gets that copy of the handler.
void step_runner::interrupt(attempt_map::iterator at) {
  if (!runs_.contains(at->second.run))
    return;
  end_run(at->second.run);
  cache_.erase(at->first.first);
  if (at->second.state != attempt::phase::fetching_file) {
    hosts_.stop_run(at->second.host, at->second.run);
    hosts_.probe(at->second.host, queue_.next_id());
  }
}

void step_runner::finish(attempt_map::iterator at, bots::turn_result result) {
  quick_in_a_row_ = 0;
  if (result.error) {
    result.error = clean(*result.error, bot_error_bytes_max);
    if (result.rule.attempts == 1 || at->second.step.index < replayed_failures_max)
      cache_.erase(at->first.first); // it may have changed the context or the variables of its handler
  }
  at->second.state = attempt::phase::ended;
  at->second.continuation.reset();
  at->second.result = std::make_unique<bots::turn_result>(std::move(result));
  to_review_.insert(at->first.first);
}

void step_runner::await_continuation(attempt_map::iterator at, bots::turn_result of_step) {
  auto& what = at->second;
  quick_in_a_row_ = of_step.continued_ms == 0U ? quick_in_a_row_ + 1 : 0;
  what.state = attempt::phase::continuing;
  what.result = std::make_unique<bots::turn_result>(std::move(of_step));
  what.run = what.continuation->id();
  what.deadline = context_.now.steady + context_.rules.continuation_ms;
  hosts_.add_run(what.host, what.run);
  runs_.emplace(what.run, at);
  deadlines_.emplace(what.deadline, what.run);
}

void step_runner::end_continuation(attempt_map::iterator at) {
  assert(at->second.state == attempt::phase::continuing && !runs_.contains(at->second.run));
  at->second.state = attempt::phase::ended;
  to_review_.insert(at->first.first);
}

bot_turn step_runner::begin_turn(const attempt_key& key, wall_ms due, loaded_conversation& where) const {
  assert(is_between_turns(where));
  where.state.dequeue(context_.now.steady);
  bot_turn out;
  out.user = key.first;
  out.number = where.ahead.turn + 1;
  out.attempt = 1;
  out.cause = cause_of_timer(key.second, due);
  out.release = context_.standing.row.release;
  out.now = context_.now.wall;
  out.seed = seed_without_handler;
  return out;
}

/// Whether another runner has recorded an attempt of this step meanwhile.
bool step_runner::is_outdated(const attempt_key& key, const attempt& ended) const {
  return !read_attempt(key, ended.due) ||
         (ended.stored.company == step_company::nothing && !SIGNET_BUG("LATE_OUTCOME") &&
          has_journal_entry(ended.step.invocation, ended.length, queue_.rows_of(key.first)));
}

void step_runner::forget_failure(const permalink& user, const step_id& step) {
  if (const auto found = failing_.find(user); found != failing_.end() && found->second.step.index == step.index)
    failing_.erase(found);
}

bool step_runner::record_with_continuation(const attempt_key& key, attempt& ended, const loaded_conversation& where) {
  if (!is_awaited(ended, where)) {
    cache_.erase(key.first);
    return false;
  }
  if (ended.continuation->end_turn(context_, queue_, *ended.result))
    return true;
  cache_.erase(key.first); // its handler has seen a turn that the journal will not have
  queue_.cache().postpone_continuations(key.first, ended.step.invocation, ended.length);
  return false;
}

void step_runner::record(const attempt_key& key, attempt& ended, loaded_conversation& where) {
  if (ended.continuation && record_with_continuation(key, ended, where))
    return forget_failure(key.first, ended.step);
  if (is_outdated(key, ended))
    return;
  auto turn = begin_turn(key, ended.due, where);
  auto& progress = ended.stored.progress;
  const auto outcome =
      bots::count_attempt(progress, *ended.result, ended.has_timed_out, turn.now, context_.rules.step_retry_ms);
  const bool is_parked = outcome && awaits_step(where, ended.step) &&
                         bots::waits_for_operator(progress, *ended.result) &&
                         context_.reads.level() >= storage::level_of_outcomes && !SIGNET_BUG("STEP_GIVEN_UP");
  if (outcome) {
    record_step_outcome(*outcome, ended.about, turn);
    forget_failure(key.first, ended.step);
  } else {
    const auto name = clean(ended.result->rule.outage, step_name_bytes_shown);
    failing_[key.first] = {ended.step, name.empty() ? "step" : name};
    const auto backoff_ms = value(context_.after(context_.rules.retry, progress.failures)) - value(context_.now.steady);
    turn.timers.push_back(attempt_timer(ended.step, ended.stored, wall_ms{value(turn.now) + backoff_ms}));
    turn.rows.push_back(step_note_row(key.second, ended.about, note_of_failure(key, ended)));
  }
  if (is_parked)
    park(key, ended, turn);
  if (awaits_step(where, ended.step)) {
    begin_step_span(context_, where, ended.started, turn);
    turn.span.value().wait =
        is_parked || failing_.contains(key.first) ? invocation_state::retrying : invocation_state::running;
  }
  const auto actor = name_as_actor(where.party.actor, key.first);
  if (is_parked)
    context_.orders.emplace_back(tell_of_bot{"dead_letter", actor, turn.error, turn.trace, progress.failures});
  else if (ended.result->error)
    report_failure(ended, actor, outcome.has_value());
  queue_.end_turn(std::move(turn), {});
}

step_note step_runner::note_of_failure(const attempt_key& key, const attempt& ended) const {
  const storage::invocation_row suspended{.id = ended.step.invocation, .steps = ended.length};
  return {find_note_of_awaited_step(key.second, suspended, queue_.rows_of(key.first)).name, ended.result->error.value(),
          clean(ended.result->trace, bot_trace_bytes_max)};
}

/// The letter holds back both the outcome and a new attempt, until an operator chooses one: see
/// storage/views/letters.cpp.
void step_runner::park(const attempt_key& key, const attempt& ended, bot_turn& turn) {
  const auto note = note_of_failure(key, ended);
  const stored_attempt renewed{.progress = {ended.stored.progress.wanted}, .company = ended.stored.company};
  turn.timers = {attempt_timer(ended.step, renewed, ended.due)};
  turn.rows.push_back(step_note_row(key.second, ended.about, note));
  turn.what = bot_turn::outcome::set_aside;
  turn.release = queue_.find(key.first)->party.work.suspended.value().release;
  turn.error = clean("the step \"" + note.name + "\" has no attempts left, and its handler waits for it: " + note.error,
                     bot_error_bytes_max);
  turn.trace = note.trace;
  add_letter(context_, letter_kind::step, ended.about, turn);
  ++context_.counts.failures;
}

void step_runner::report_failure(const attempt& ended, const std::string& actor, bool is_final) {
  const auto& result = *ended.result;
  const auto name = clean(result.rule.outage, step_name_bytes_shown);
  auto sentence = (name.empty() ? "a step" : "the step \"" + name + "\"") +
                  (is_final ? " is given up: " : " will be retried: ") + *result.error;
  if (name.empty() && result.error->starts_with("this version of the bot cannot resume"))
    sentence += "; unless it was moved to another release, the handler is not deterministic, so take times and random "
                "values from c or from a step";
  ++context_.counts.failures;
  context_.counts.last_failure = sentence;
  context_.record_other_cause("a step failed");
  context_.orders.emplace_back(tell_of_bot{is_final ? "step_given_up" : "step_failed", actor, std::move(sentence),
                                           clean(result.trace, bot_trace_bytes_max), ended.stored.progress.failures});
}

bool step_runner::take(bot_event& event) {
  is_draining_ = is_draining_ || std::holds_alternative<bot_drains>(event);
  const auto take_if_ours = [this]<class Event>(Event& what) {
    bool is_ours = false;
    if constexpr (std::is_same_v<Event, bot_fetched>)
      is_ours = runs_.contains(what.id);
    else if constexpr (requires { what.host; })
      is_ours = step_hosts::is_step_host(what.host);
    if (is_ours)
      this->on(what);
    return is_ours;
  };
  return std::visit(take_if_ours, event);
}

void step_runner::on(bot_turn_ended& event) {
  auto& result = event.result;
  hosts_.end_run(event.host, result.id);
  if (!runs_.contains(result.id))
    return;
  if (const auto at = runs_.at(result.id); at->second.state == attempt::phase::continuing) {
    end_run(result.id);
    at->second.continuation->take_result(std::move(result));
    return end_continuation(at);
  }
  // The replay of the handler needs the file of its message.
  if (result.http && result.http->request.method == "GET" && result.http->request.url.starts_with(bots::file_url)) {
    runs_.at(result.id)->second.state = attempt::phase::fetching_file;
    context_.orders.emplace_back(fetch_for_bot{result.id, *result.http, {}});
  } else if (const auto at = end_run(result.id); result.needs_journal && at->second.is_from_cache) {
    restart(at);
  } else if (result.continued_ms && bots::is_outcome(result) && at->second.continuation) {
    await_continuation(at, std::move(result));
  } else {
    finish(at, std::move(result));
  }
}

void step_runner::on(bot_step_progressed& event) {
  const auto found = runs_.find(event.id);
  if (found == runs_.end())
    return;
  if (const auto& running = found->second->second; !running.about.is_zero())
    context_.orders.emplace_back(
        send_bot_progress{context_.reads.recipient_for(running.about), running.origin, std::move(event.text)});
}

void step_runner::on(bot_fetched& event) {
  if (event.how == bot_fetched::kind::answered)
    restart(end_run(event.id));
  else
    finish(end_run(event.id), failed_attempt(std::move(event.text)));
}

void step_runner::on(bot_host_ended& event) {
  const auto lost = hosts_.runs_of(event.host);
  const bool has_one_cause = hosts_.on(event);
  for (const auto run : lost) {
    const auto at = end_run(run);
    auto& crashes = at->second.stored.crashes;
    if (at->second.state == attempt::phase::continuing) {
      end_continuation(at);
    } else if (has_one_cause) {
      finish(at, failed_attempt(event.why));
    } else {
      if (event.has_begun && crashes < step_crashes_max)
        crashes = lost.size() == 1 ? step_crashes_max : static_cast<std::uint8_t>(crashes + 1);
      restart(at);
    }
  }
}

/// The start of a process counts against no step.
void step_runner::on(bot_host_starved& event) {
  hosts_.on(event);
  if (!event.is_starting)
    return;
  for (const auto run : hosts_.runs_of(event.host)) {
    auto& deadline = runs_.at(run)->second.deadline;
    deadlines_.erase({deadline, run});
    deadline = deadline + event.ms;
    deadlines_.emplace(deadline, run);
  }
}

} // namespace signet
