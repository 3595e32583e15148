// One run of a program: which handler, and what counts of what it did.
#include "context_parts.hpp"
#include "diagnostics.hpp"
#include "handler_store.hpp"
#include "invocation_rules.hpp"
#include "objects.hpp"
#include "turn_limits.hpp"
#include "turn_values.hpp"

#include <algorithm>
#include <cxxabi.h>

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

/// Such a message asks for nothing, so it is skipped if no handler takes it.
bool is_notice_type(std::string_view type) {
  return is_refusal_type(type) || type == "signet.gone" || type == "signet.erase";
}

void dispatch(const program::parts& program, const message_arrived& message, context& c) {
  const auto own = program.messages.find(message.type);
  const auto& hook = own == program.messages.end() ? program.any_message : own->second;
  if (!hook && !is_notice_type(message.type))
    c.refuse("This bot takes no message of the type " + message.type + ".");
  call(hook, c);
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
  else if (mail->kind == mail_kind::call) // no fix of a bug would change that, so the caller is not left waiting
    c.refuse("This actor is not open to your bot.");
}

bool is_routed(const actor_mail& mail) {
  const auto hook = mail.headers.find("signet-hook");
  return hook != mail.headers.end() && hook->second == "route";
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
  const auto own = program.messages.find(mail.type);
  if (own == program.messages.end() && is_routed(mail)) // its publisher would not hear a refusal
    c.attempts(1);
  if (own != program.messages.end())
    call(own->second, c);
  else if (is_call && !is_routed(mail))
    c.refuse("This actor has no handler for the type " + mail.type + ", and nothing waits for it.");
  else if (!mail.type.empty())
    throw error{"actors of the kind " + program.manifest.name + " have no handler for " + mail.type};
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

void keep_all(context::parts& parts) {
  keep_changes(parts);
  if (parts.course.awaited.empty() || !parts.course.uses_journal)
    parts.need_awaited();
  if (parts.course.awaited.empty() && !parts.course.answered)
    parts.answer(mail_kind::answer, "");
}

/// The node decides when the caller gets the default refusal. The actor goes on after a call, and after mail that it
/// may not take.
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
  const bool keeps_order = mail != nullptr && is_routed(*mail) && parts.declared.pause == true &&
                           parts.declared.messages.contains(mail->type);
  const bool goes_on = (was_called && !keeps_order) || is_unauthorized(parts.declared, mail);
  result.rule = {.pause = goes_on ? false : parts.declared.pause};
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
  has_discarded_dialogue = false;
  const auto is_decided = [&] { return parts.refused && parts.can_roll_back(); };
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
    if (!parts.course.awaited.empty() && !is_decided()) // this wait may be a compensation
      parts.refused = false;
  } catch (const input_refused& why) {
    parts.refused = true;
    parts.sentence = why.sentence;
  } catch (const call_failed& why) {
    if (is_decided())
      return nullptr;
    parts.refused = true;
    parts.uncaught = why;
    parts.sentence = why.what();
  } catch (...) {
    parts.refused = is_decided();
    return parts.refused ? nullptr : std::current_exception();
  }
  return nullptr;
}

void keep_changes(context::parts& turn) {
  if (turn.course.wrote_too_late())
    throw error{
        "what c.state() gave before a co_await was written to after it; call c.state() again. The same holds for rows"};
  turn.save_state();
  turn.result.rows = turn.changed_rows();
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
        end_with_refusal(parts, c);
      return keep_dead_letter_effects(parts, failed || parts.outside_failed);
    }
    if (parts.outside_failed)
      return failure_by(parts, parts.outside_failed);
    if (failed)
      return failure_by(parts, failed);
    parts.need_recorded_calls();
    if (parts.refused)
      end_with_refusal(parts, c);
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
