// One run of a program: which handler, and what counts of what it did.
#include "context_parts.hpp"
#include "diagnostics.hpp"
#include "handler_store.hpp"
#include "invocation_rules.hpp"
#include "objects.hpp"
#include "signet/dialogue.capnp.h"
#include "turn_limits.hpp"
#include "turn_values.hpp"

#include <algorithm>
#include <cstdio>
#include <cxxabi.h>
#include <iostream>
#include <set>

namespace signet::bots {

struct handler_access {
  static bool returns_dialogue(const handler& of) { return of.returns_dialogue_; }
};

namespace {

/// Whether the handler that runs on this thread has destroyed a dialogue that never started.
thread_local bool has_discarded_dialogue = false;

/// Whether the next dialogue is the whole handler. Any other one may refer to variables on the stack.
thread_local bool is_outermost_dialogue = false;

void call(const program::handler& hook, context& c) {
  is_outermost_dialogue = handler_access::returns_dialogue(hook);
  if (is_outermost_dialogue)
    handler_scope::note_that_it_can_wait();
  if (hook)
    hook(c);
}

void dispatch(const program::parts& program, const message_arrived& message, context& c) {
  const auto own = program.messages.find(message.type);
  call(own == program.messages.end() ? program.any_message : own->second, c);
}
void dispatch(const program::parts& program, const timer_fired& timer, context& c) {
  if (is_callback_expiry(timer.name))
    return;
  const auto* hook = program.find_timer(timer.name);
  if (!hook) // set by another version of the bot: somebody must know that nobody acts on it
    throw error{"this bot has no on_timer for \"" + timer.name + "\""};
  call(*hook, c);
}
void dispatch(const program::parts& program, const message_sealed&, context& c) {
  if (!program.sealed)
    throw error{"this bot has no on_sealed, and an older version has asked for a seal"};
  call(program.sealed, c);
}
void dispatch(const program::parts& program, const presence_changed& presence, context& c) {
  call(presence.online ? program.online : program.offline, c);
}

bool is_unauthorized(const program::parts& program, const actor_mail* mail) {
  return mail != nullptr && !mail->bot.empty() && std::ranges::count(program.open_to, mail->bot) == 0;
}

/// Mail from a bot that may not write to the kind runs none of its handlers.
void run_dead_letter_handler(const context::parts& parts, context& c) {
  const auto* mail = std::get_if<actor_mail>(&parts.cause());
  if (!is_unauthorized(parts.declared, mail) || mail->answers())
    call(parts.declared.last_word, c);
}

void dispatch(const program::parts& program, const actor_mail& mail, context& c) {
  if (is_unauthorized(program, &mail)) {
    c.attempts(1);
    throw error{"bot " + mail.bot + " has written to it, and its kind does not say open_to(\"" + mail.bot + "\")"};
  }
  const bool is_call = mail.kind == mail_kind::call;
  if (is_call && std::cmp_greater_equal(c.now().time_since_epoch().count(), value(mail.deadline)))
    c.refuse("There was no answer in time.");
  if (is_call && mail.type.empty())
    c.refuse("The call was erased.");
  if (const auto own = program.messages.find(mail.type); own != program.messages.end())
    call(own->second, c);
  else if (!mail.type.empty())
    throw error{"actors of the kind " + program.manifest.name + " have no handler for " + mail.type};
}

void report_unhandled(const context::parts& parts) {
  const auto* message = std::get_if<message_arrived>(&parts.request.cause);
  if (message != nullptr && parts.course.past.empty() && !parts.declared.any_message &&
      !parts.declared.messages.contains(message->type) && is_verbose(parts.request))
    std::cerr << "warning: no handler takes a message of type '" + message->type + "', so it was skipped\n";
}

void resume(course& course, const dialogue& suspended) {
  course.awaited.clear();
  if (!course.waiting->run())
    return;
  course.waiting.reset();
  suspended.run();
}

std::string demangled(const std::type_info& type) {
  int failed = 0;
  const std::unique_ptr<char, void (*)(void*)> text{abi::__cxa_demangle(type.name(), nullptr, nullptr, &failed),
                                                    std::free};
  return failed == 0 && text ? text.get() : type.name();
}

turn_result failure(const turn_request& of, std::string error, std::vector<outside_call> outside) {
  turn_result result;
  result.id = of.id;
  result.error = std::move(error);
  result.outside = std::move(outside);
  return result;
}
/// The handler's word counts before that of its kind, and that before the program's. Attempts alone hold for outages
/// too.
failure_rule rule_of(const context::parts& parts) {
  constexpr milliseconds usual = std::chrono::hours{12};
  const auto nearest = [](const auto& a, const auto& b, const auto& c) { return a ? a : b ? b : c; };
  const auto attempts = nearest(parts.course.attempts, parts.declared.attempts, parts.declared.whole->attempts);
  const auto retry = nearest(parts.course.retry, parts.declared.retry, parts.declared.whole->retry)
                         .value_or(attempts ? milliseconds{} : usual);
  return {parts.result.rule.outage, static_cast<std::uint64_t>(std::max(retry, milliseconds{}).count()), attempts};
}

turn_result failure(context::parts& parts, std::string error) {
  auto result = failure(parts.request, std::move(error), std::move(parts.result.outside));
  result.rule = rule_of(parts);
  return result;
}

turn_result failure_by(context::parts& parts, const std::exception_ptr& failed) {
  auto result = failure(parts, describe_failure(failed));
  result.trace = trace_of_failure(parts.course.now, failed);
  try {
    std::rethrow_exception(failed);
  } catch (const limit_exceeded& why) {
    result.trace += why.trace();
    result.rule = {.attempts = 1};
  } catch (...) {
    return result;
  }
  return result;
}

turn_result final_failure(context::parts& parts, std::string error) {
  auto result = failure(parts, std::move(error));
  result.rule = {.attempts = 1};
  result.trace = parts.final_trace;
  return result;
}

turn_result ask_node(context::parts& parts) {
  auto result = failure(parts, {});
  result.error.reset();
  result.read = std::move(parts.result.read);
  result.http = std::move(parts.result.http);
  result.more_http = std::move(parts.result.more_http);
  result.http_first = parts.result.http_first;
  result.begin = parts.result.begin;
  result.operations = std::move(parts.result.operations);
  if (result.read) { // for the case that the node finds too many bytes in those rows
    result.rule = {.attempts = 1};
    result.trace = parts.final_trace;
  }
  if (const auto excess = find_excess(result)) {
    result.error = with_remedy(*excess);
    result.rule = {.attempts = 1};
  }
  return result;
}

/// The journal does not hold the file of a message, so a replayed step may need it from the node again.
bool lacks_attachment(const context::parts& parts) {
  const auto& wanted = parts.result.http;
  return wanted && wanted->request.method == "GET" && wanted->request.url.starts_with(file_url);
}

/// The request is part of the current turn, and must leave the recorded effects of that turn as they are.
turn_result ask_for_attachment(context::parts& parts) {
  auto result = ask_node(parts);
  result.id = parts.course.now.id;
  result.outside = parts.course.now.outside;
  return result;
}

/// The handler has not come to what has happened now: its program is another than the one that began the dialogue.
turn_result lost_dialogue(const context::parts& parts, const std::exception_ptr& failed) {
  const auto& course = parts.course;
  const auto how = parts.refused ? "it refuses what was taken" : failed ? describe_failure(failed) : "it ends";
  auto result = failure(course.now,
                        "this version of the bot cannot resume a suspended handler: where " +
                            course.past[course.at].awaited + " was asked for, " + how,
                        course.now.outside);
  result.rule = rule_of(parts);
  return result;
}

void record_key_id(context::parts& parts) {
  auto& calls = parts.result.outside;
  if (!parts.request.key_id.empty() && std::ranges::count(calls, key_id_note, &outside_call::name) == 0)
    calls.push_back({std::string{key_id_note}, parts.request.key_id});
}

void warn_about_tells(const context::parts& parts) {
  std::set<std::string> kinds;
  for (const auto& mail : parts.result.mail)
    if (mail.kind == mail_kind::tell)
      kinds.insert(mail.actor.substr(0, mail.actor.find('/')));
  if (kinds.empty())
    return;
  std::string list;
  for (const auto& kind : kinds)
    list += (list.empty() ? "" : ", ") + kind;
  const auto owner = parts.request.actor.empty() ? "a conversation" : "the kind " + parts.declared.manifest.name;
  std::fprintf(
      stderr,
      "warning: a handler of %s ended with a refusal or an uncaught failed wait, which discarded its tells to %s; "
      "catch the failure and return normally\n",
      owner.c_str(), list.c_str());
}

/// Of all that the handler has done, the refusal alone stays, and the answers from outside. So do the cancellations of
/// the calls that its last wait has left unfinished.
void keep_refusal_only(context::parts& parts, context& c) {
  warn_about_tells(parts);
  auto& result = parts.result;
  const auto is_reply = [](const actor_mail& mail) { return mail.answers() && !mail.cancels; };
  parts.course.answered = parts.course.answered && std::ranges::none_of(result.mail, is_reply);
  result.messages.clear();
  result.timers.clear();
  result.seals.clear();
  std::erase_if(result.mail, [](const actor_mail& mail) { return !mail.cancels || mail.call == 0; });
  result.state.reset();
  parts.state.reset();
  if (parts.course.ends_call(parts.course.at)) { // no other answer will come: the dialogue is over
    parts.forgot = false;
    parts.course.awaited.clear();
    parts.save_state();
  }
  if (parts.course.answered || !parts.answer(mail_kind::refusal, parts.sentence)) {
    if (parts.person().is_zero() && parts.was_cancelled)
      return;
    if (parts.person().is_zero())
      throw error{"the handler refused its input or did not catch a failed call, and no caller or user can be told"};
    c.send<Refusal>(c.user(), [&](Refusal::Builder refusal) { refusal.setSentence(parts.sentence); });
  }
}

void keep_all(context::parts& parts) {
  if (parts.course.wrote_too_late())
    throw error{
        "what c.state() gave before a co_await was written to after it; call c.state() again. The same holds for rows"};
  if (parts.course.awaited.empty() || !parts.course.uses_journal)
    parts.need_awaited();
  parts.save_state();
  parts.result.rows = parts.changed_rows();
  if (parts.course.awaited.empty() && !parts.course.answered)
    parts.answer(mail_kind::answer, "");
}

/// Who has called is told, whatever the handler did. So the actor can go on; it also does behind mail that it may not
/// take.
turn_result keep_dead_letter_effects(context::parts& parts, bool failed) {
  auto& result = parts.result;
  if (failed) {
    result = failure(parts.request, {}, std::move(result.outside));
    result.error.reset();
    parts.course.answered = false;
  }
  result.state.reset();
  result.seals.clear();
  const auto* mail = std::get_if<actor_mail>(&parts.cause());
  const bool was_called = parts.course.answered || parts.answer(mail_kind::refusal, "This could not be done.");
  result.rule = {.pause = was_called || is_unauthorized(parts.declared, mail) ? false : parts.declared.pause};
  return std::move(result);
}

} // namespace

void context::start(dialogue returned) {
  const bool is_outermost = std::exchange(is_outermost_dialogue, false);
  parts_.course.is_resumable = parts_.course.is_resumable || is_outermost; // only that one can be cached
  returned.run();
  if (auto* kept = parts_.course.keeps_dialogue_in; kept != nullptr && is_outermost && !returned.handle_.done())
    kept->emplace(std::move(returned));
}

std::exception_ptr run_handler(context::parts& parts, context& c, const dialogue* suspended) {
  const print_scope prints{parts};
  const handler_scope handling{parts};
  report_unhandled(parts);
  has_discarded_dialogue = false;
  try {
    if (suspended != nullptr)
      resume(parts.course, *suspended);
    else if (parts.request.given_up)
      run_dead_letter_handler(parts, c);
    else if (!parts.course.past.empty() || !is_answer(parts.request.cause)) // otherwise no handler waits for it
      std::visit([&](const auto& cause) { dispatch(parts.declared, cause, c); }, parts.request.cause);
    // A handler that suspends also destroys the dialogues that it would have run later.
    if (has_discarded_dialogue && parts.course.awaited.empty())
      throw error{"the handler discarded the result of a function that returns dialogue, so that function did not run; "
                  "return its result from the handler"};
  } catch (const call_failed& why) {
    if (auto failure = parts.course.failures.escalate())
      return failure;
    parts.refused = true;
    parts.was_cancelled = why.cancelled;
    parts.sentence = why.what();
  } catch (...) {
    return std::current_exception();
  }
  return nullptr;
}

void dialogue::run() const {
  handler_scope::note_that_it_can_wait();
  handle_.promise().has_started = true;
  handle_.resume();
  if (handle_.promise().failed)
    std::rethrow_exception(handle_.promise().failed);
}

void dialogue::note_discarded() noexcept { has_discarded_dialogue = true; }

std::string describe_failure(const std::exception_ptr& failure) {
  try {
    std::rethrow_exception(failure);
  } catch (const error& why) {
    return why.what();
  } catch (const std::exception& why) {
    const auto type = demangled(typeid(why));
    return type.starts_with("std::") ? type + ": " + why.what() : type;
  } catch (...) {
    const auto* type = abi::__cxa_current_exception_type();
    return type ? demangled(*type) : "an unknown exception";
  }
}

const program::parts* find_kind(const program& of, const turn_request& request) {
  const auto kind = of.inside().kinds.find(request.actor.substr(0, request.actor.find('/')));
  return request.actor.empty() ? &of.inside() : kind == of.inside().kinds.end() ? nullptr : &kind->second.inside();
}

turn_result missing_kind(const turn_request& request) {
  const auto name = request.actor.substr(0, request.actor.find('/'));
  return failure(request, "this version of the bot has no actor_kind(\"" + name + "\")", request.outside);
}

turn_result run_turn(const program& of, const turn_request& request, const outside_world& outside) {
  if (request.step || request.cache)
    return handler_store{}.run(of, request, outside);
  return run_turn(of, request, outside, {});
}

turn_result run_turn(const program& of, const turn_request& request, const outside_world& outside,
                     const row_source& more_rows, const checkpoint_sink& checkpoint) {
  const auto* kind = find_kind(of, request);
  if (kind == nullptr)
    return missing_kind(request);
  course course{request};
  course.more_rows = more_rows;
  course.checkpoint = checkpoint;
  context::parts parts{*kind, course.request(course.at), course, outside};
  if (!request.query.empty())
    return run_query(parts);
  context c{parts};
  return result_of_run(parts, c, run_handler(parts, c));
}

turn_result result_of_run(context::parts& parts, context& c, const std::exception_ptr& failed) {
  const auto& course = parts.course;
  const auto& request = course.now;
  if (!course.is_now())
    return lacks_attachment(parts) ? ask_for_attachment(parts) : lost_dialogue(parts, failed);
  record_key_id(parts);
  if (parts.lacks_input() && !parts.final_error)
    return ask_node(parts);
  try {
    if (parts.final_error)
      return request.given_up ? keep_dead_letter_effects(parts, true) : final_failure(parts, *parts.final_error);
    if (request.given_up) {
      if (parts.refused)
        keep_refusal_only(parts, c);
      return keep_dead_letter_effects(parts, (failed && !parts.refused) || parts.outside_failed);
    }
    if (parts.outside_failed)
      return failure_by(parts, parts.outside_failed);
    if (failed && !parts.refused)
      return failure_by(parts, failed);
    parts.need_recorded_calls();
    if (parts.refused)
      keep_refusal_only(parts, c);
    else
      keep_all(parts);
    parts.result.journal = journal_update_of(parts);
    record_notes(parts);
  } catch (...) {
    return failure_by(parts, std::current_exception());
  }
  if (!course.uses_journal && course.ends_call(course.at))
    parts.result.timers.insert(parts.result.timers.begin(), {std::string{call_timer}, std::nullopt, {}});
  if (const auto excess = find_excess(parts.result))
    return final_failure(parts, with_remedy(*excess));
  return std::move(parts.result);
}

} // namespace signet::bots
