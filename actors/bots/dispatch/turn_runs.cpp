// Runs a turn from its start to its end. It may take several runs of its program, for rows, objects and
// requests.
#include "actors/bots/dispatch/bot_hosts.hpp"
#include "actors/bots/records/delayed_tells.hpp"
#include "actors/bots/scheduler/actor_turns.hpp"
#include "actors/bots/scheduler/callers.hpp"
#include "actors/bots/scheduler/cancellations.hpp"
#include "actors/bots/scheduler/client_requests.hpp"
#include "actors/bots/scheduler/erasure_turns.hpp"
#include "actors/bots/scheduler/key_ids.hpp"
#include "actors/bots/scheduler/outcomes.hpp"
#include "actors/bots/scheduler/turn_inputs.hpp"
#include "actors/bots/scheduler/turn_judge.hpp"
#include "actors/bots/scheduler/turn_spans.hpp"
#include "messages/entries/retention_command.hpp"

#include <algorithm>

namespace signet {
namespace {

bool is_read(const bot_outside_call& call) {
  return call.name.starts_with(bots::object_url) || call.name.starts_with(bots::query_url);
}

/// With what turns have written that are not in the log yet.
std::string latest_object(bot_reads& reads, const conversation_queue& queue, std::string_view url) {
  const auto which = permalink::parse(url.substr(bots::object_url.size())).value_or(permalink{});
  const bots::outgoing* latest = nullptr;
  for (const auto& turn : queue.ended())
    for (const auto& message : turn.messages)
      latest = message.version.number != 0 && message.version.object == which ? &message : latest;
  return latest != nullptr ? bots::object_answer(latest->version, latest->type, latest->body) : reads.object(which);
}

/// Whether it writes an object that has changed since it was read. Then it is given the new one.
bool renew_objects(bot_reads& reads, const conversation_queue& queue, bots::turn_result& result) {
  bool changed = false;
  for (auto& call : result.outside) {
    const auto writes = [&](const bots::outgoing& each) {
      return each.version.number != 0 && call.name.ends_with(each.version.object.hex());
    };
    if (call.name.starts_with(bots::object_url) && std::ranges::any_of(result.messages, writes)) {
      const auto before = std::exchange(call.answer, latest_object(reads, queue, call.name));
      changed = changed || before != call.answer;
    }
  }
  return changed;
}

/// Does the work of a turn whose cause is mail that no handler is to see now. False: it is not such mail.
bool settle_mail(scheduler_context& context, conversation_queue& queue, turn_in_progress& what) {
  auto& turn = what.turn;
  const auto* mail = std::get_if<bots::actor_mail>(&what.inputs->content.what);
  // A turn that has begun or has failed before is not interrupted.
  if (mail == nullptr || mail->answers() || turn.cause.letter != 0 || queue.find(turn.user)->is_bound())
    return false;
  if (is_marker(*mail)) {
    finish_cancellation(context, queue, *mail, turn);
  } else if (was_cancelled(queue, turn.user, *mail, what.inputs->sent_at)) {
    if (mail->kind == bots::mail_kind::call)
      refuse_caller(context, *mail, bots::cancelled_call_sentence, turn);
  } else if (value(mail->due) != 0) {
    park_tell(*mail, context.reads.arrival_of(turn.cause), turn);
  } else {
    return false;
  }
  return true;
}

bool is_about_to_act_outside(const bots::turn_result& result) {
  const auto is_external = [](const bots::http_wanted& wanted) { return bots::is_external(wanted.request.url); };
  return result.begin || (result.http && is_external(*result.http)) ||
         std::ranges::any_of(result.more_http, is_external);
}

std::string describe_abort(const bot_turn& turn) {
  const auto finished = std::ranges::count_if(turn.outside, bots::is_external, &bot_outside_call::name);
  return std::string{bots::aborted_error} + "; finished effects and requests: " + std::to_string(finished);
}

/// Most bots have no handler for a deleted message, so nothing else would show that it was never handled.
void report_deleted_message(scheduler_context& context, const turn_in_progress& what) {
  const auto* message = std::get_if<bots::message_arrived>(&what.inputs->content.what);
  if (message != nullptr && message->type == gone_type && what.turn.attempt == 1)
    context.orders.emplace_back(
        tell_of_bot{"message_deleted", actor_of_user(what.turn.user),
                    "message " + to_string(message->position) + " expired or was deleted before the bot handled it"});
}

} // namespace

void bot_hosts::begin_turn(std::uint64_t host, const permalink& user, loaded_conversation& where) {
  turn_in_progress what;
  auto& turn = what.turn;
  turn.user = user;
  turn.number = where.ahead.turn + 1;
  turn.attempt = where.ahead.attempts + 1;
  turn.cause = queue_.choose_task(user, where);
  turn.release = hosts_[host].release;
  // A failed attempt binds its timer, which an earlier leader with a faster clock may have found due.
  turn.now = where.is_bound() && is_timer(turn.cause) ? std::max(context_.now.wall, turn.cause.due) : context_.now.wall;
  context_.random.fill(turn.seed.raw);
  turn.outside = where.ahead.outside;
  if (turn.cause.letter != 0 && where.ahead.attempts == 0) {
    turn.outside = context_.reads.letter(turn.cause.letter).outside;
    reopen_safe_requests(turn.outside);
  }
  std::erase_if(turn.outside, is_read); // an attempt reads again unless a checkpoint holds the answer
  const bool is_admitted = turn.cause.letter == 0 || admit_retry(context_, where, turn);
  const auto start = load_inputs(context_, queue_, where, what);
  begin_span(context_, queue_, where, what);
  if (!is_admitted)
    return decline_retry(context_, queue_, std::move(turn));
  if (is_skipped_for_erasure(context_, where, what)) {
    turn.marks = {};
    turn.outside.clear();
    turn.seed = seed_without_handler;
    return queue_.end_turn(std::move(turn), {});
  }
  if (serve_client(context_, queue_, what))
    return;
  using enum bots::turn_start::kind;
  if (defers_cancellation(where, what))
    turn.marks = {.defers_cancellation = true};
  const bool is_settled =
      turn.marks.defers_cancellation || (start.what != is_rejected && settle_mail(context_, queue_, what));
  if (start.what == runs)
    report_deleted_message(context_, what);
  if (!is_settled && (start.what == runs || start.what == resumes))
    return start_attempt(host, std::move(what), where);
  turn.outside.clear();
  note_cancellation(context_, queue_, what.inputs->content.what, turn);
  if (start.what == is_skipped)
    keep_cancellation_for_letters(context_, what.inputs->content.what, turn);
  if (is_settled || start.what == is_skipped) {
    turn.seed = seed_without_handler;
    return queue_.end_turn(std::move(turn), {});
  }
  if (const auto call = find_caller(*what.inputs);
      call && start.what == is_rejected && (turn.cause.letter == 0 || turn.marks.keeps_caller))
    refuse_caller(context_, *call, bots::erased_call_sentence, turn);
  if (start.what == is_rejected && turn.cause.letter == 0) {
    if (const auto& call = what.inputs->receipt)
      refuse_caller(context_, *call, bots::erased_call_sentence, turn);
    if (is_tell_or_call(turn.cause) ? where.party.awaited.has_value() : interrupts_wait(turn.cause))
      turn.timers.push_back({timers::wait_deadline{}, {}, {}});
  }
  queue_.reject_turn(std::move(what), start.error);
}

void bot_hosts::start_attempt(std::uint64_t host, turn_in_progress what, loaded_conversation& where) {
  load_checkpoints(queue_, where, what);
  auto& turn = what.turn;
  const bool was_given_up = what.is_given_up();
  const bool was_killed = is_killed(where, turn);
  if (!was_given_up && !was_killed && !queue_.is_aborted(turn.user, where))
    return dispatch(host, std::move(what), where);
  if (was_killed)
    turn.span.value().is_killed = true;
  const auto error = was_given_up ? turn.error : was_killed ? std::string{bots::killed_error} : describe_abort(turn);
  const bots::failure_rule rule{.attempts = 1, .pause = was_given_up && turn.pause};
  turn.what = bot_turn::outcome::done; // fail_turn sets it aside, and runs the dead-letter handler
  choose_release(context_, where, what);
  has_given_up_turns_ = true;
  queue_.fail_turn(std::move(what), error, {}, rule);
  context_.record_other_cause("a handler failed");
}

void bot_hosts::dispatch(std::uint64_t host, turn_in_progress what, loaded_conversation& where) {
  if (!what.inputs)
    load_inputs(context_, queue_, where, what);
  choose_release(context_, where, what);
  offer_key_id(context_, queue_, what);
  host = prefer_cached_host(host, what);
  if (what.turn.release == hosts_.at(host).release)
    return run(host, std::move(what), where);
  queue_.start_run(what, where);
  auto& pinned = pinned_[{what.turn.release, where.is_isolated()}];
  pinned.waiting.push_back(std::move(what));
}

void bot_hosts::conclude(std::uint64_t host, turn_in_progress what, bots::turn_result result) {
  auto& where = *queue_.find(what.turn.user);
  const bool asks_object = !result.error && result.http && result.http->request.url.starts_with(bots::object_url);
  if (asks_object)
    result.outside.push_back(
        {result.http->request.url, latest_object(context_.reads, queue_, result.http->request.url)});
  const bool has_new_objects = asks_object || (!result.error && renew_objects(context_.reads, queue_, result));
  if (has_new_objects && !outside_fits(result))
    result.error = "the objects that it reads hold more than " + std::to_string(bot_outside_bytes_max) + " bytes";
  if (result.error && outside_fits(result)) // an unreadable result lacks those of its checkpoints
    keep_results(what.turn, outside_of(result));
  else if (!result.error)
    what.turn.outside = outside_of(result);
  // The result may contain rows that were erased during the run. Its effects are recorded, so they are not repeated.
  if (!result.error && (has_new_objects || drop_erased_rows(context_.reads, what)))
    return run(host, std::move(what), where);
  if (!result.error)
    result.error = continue_turn(host, what, result);
  if (!result.error)
    return;
  queue_.fail_turn(std::move(what), *result.error, result.trace, result.rule);
  context_.record_other_cause("a handler failed");
}

/// Takes `what` and `result`, unless it returns why the attempt has failed.
std::optional<std::string> bot_hosts::continue_turn(std::uint64_t host, turn_in_progress& what,
                                                    bots::turn_result& result) {
  auto& where = *queue_.find(what.turn.user);
  const auto& marks = what.turn.marks;
  if (is_about_to_act_outside(result) && !what.may_act()) {
    queue_.add_checkpoint(what, what.turn.outside);
    queue_.run_again(std::move(what));
  } else if (result.begin) {
    return "it asks to begin, and its request has not offered that";
  } else if (result.read) {
    if (auto excess = read_rows(queue_.rows_of(what.turn.user), *result.read, what.rows)) {
      result.rule.attempts = 1;
      return excess;
    }
    run(host, std::move(what), where);
  } else if (result.http) {
    return requests_.send(what, result);
  } else if (marks.resumes && !result.journal && !marks.begun && value(what.fallback_release) == 0) {
    // The newest program was built without journals, so this dialogue ends on the release that has recorded it.
    what.fallback_release = what.inputs->invocation->release;
    what.rows.clear();
    queue_.run_again(std::move(what));
  } else {
    auto turn = what.turn;
    // A replay then gets the same request, also if only the invocation was pinned.
    turn.marks.begun = where.party.work.begun.has_value();
    if (auto refusal = take_result(context_, queue_, what, result, turn)) {
      if (refusal->exceeds_limit)
        result.rule.attempts = 1;
      return std::move(refusal->error);
    }
    if (!what.is_given_up())
      where.isolation = loaded_conversation::isolation_level::shared;
    queue_.end_turn(std::move(turn), std::move(result.messages), std::move(what.checkpoints));
  }
  return std::nullopt;
}

} // namespace signet
