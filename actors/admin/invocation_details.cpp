#include "actors/admin/invocation_details.hpp"

#include "actor_rules.hpp"
#include "actors/admin/awaited_letters.hpp"
#include "actors/bots/scheduler/actor_turns.hpp"
#include "actors/tracing/failures.hpp"
#include "invocation_rules.hpp"
#include "messages/util/actor_keys.hpp"
#include "signet/turn_json.hpp"
#include "storage/retention/redaction_plan.hpp"
#include "storage/views/actors.hpp"
#include "storage/views/read.hpp"

namespace signet {
namespace {

constexpr std::size_t awaited_shown_max = 10, journal_events_max = 200;

row_scan rows_of_actor(const storage::read_txn& txn, const storage::invocation_key& key) {
  return [&txn, key](const std::string& from, const auto& visit) {
    storage::scan_actor_rows(txn, {key.bot, key.user, from}, visit);
  };
}

void add_awaited_steps(const storage::read_txn& txn, const storage::invocation_key& key, const bot_party& party,
                       admin::invocations::entry& to) {
  using namespace storage;
  const auto& suspended = party.work.suspended.value();
  const timer_name first = timers::step_attempt{{suspended.id, party.awaited.value().number, 0}};
  const timer_name last = timers::step_attempt{{suspended.id, party.awaited->number, UINT32_MAX}};
  const auto from = encode_key(bot_timer_name_key{key.bot, key.user, first.stored()});
  scan<table::bot_timer_names>(txn, from, [&](const bot_timer_name_key& timer, const due_row& row) {
    const timer_name name{timer.name};
    if (timer.bot != key.bot || timer.user != key.user || name > last)
      return false;
    if (!name.is<timers::step_attempt>())
      return true;
    const auto step = name.step();
    const auto note = find_note_of_awaited_step(name, suspended, rows_of_actor(txn, key));
    to.waits_for.push_back("step " + (note.name.empty() ? std::to_string(step.index) : note.name));
    if (!note.error.empty() && !to.last_failure) {
      to.last_failure = describe_bot_failure(note.error, note.trace);
      const auto payload = get<table::bot_timers>(txn, {key.bot, row.due, key.user, timer.name}).value_or(raw_value{});
      to.attempts = decode_attempt(step, payload.raw).value_or(stored_attempt{}).progress.failures;
    }
    return true;
  });
}

void add_awaited(const storage::read_txn& txn, const storage::invocation_key& key, const bot_party& party,
                 admin::invocations::entry& to) {
  if (!party.awaited) {
    to.waits_for.emplace_back("an answer from the person");
    return;
  }
  if (party.awaited->deadline < bots::no_deadline)
    to.until_ms = value(party.awaited->deadline);
  for (const auto& callee : party.awaited->callee_addresses(""))
    to.waits_for.push_back("call " + (callee.bot.empty() ? "" : callee.bot + "/") + readable_key(callee.actor));
  for (const auto& type : party.awaited->signals.types)
    to.waits_for.push_back("signal " + type);
  add_awaited_steps(txn, key, party, to);
  add_awaited_letters(txn, key, party, to);
  if (const auto count = to.waits_for.size(); count > awaited_shown_max) {
    to.waits_for.resize(awaited_shown_max);
    to.waits_for.push_back(std::to_string(count - awaited_shown_max) + " more");
  }
}

void add_failed_attempt(const storage::past_record& record, const permalink& user, admin::invocations::entry& to) {
  if (const auto* committed = std::get_if<committed_content>(&record.entry.what))
    for (const auto& turn : committed->turns)
      if (turn.user == user && !turn.error.empty())
        to.last_failure = describe_bot_failure(turn.error, turn.trace);
}

std::string journal_event_of(const bots::turn_cause& cause, bool is_first, const std::string& step_name) {
  if (const auto* message = std::get_if<bots::message_arrived>(&cause))
    return "message " + message->type;
  if (const auto* timer = std::get_if<bots::timer_fired>(&cause))
    return is_first ? "timer " + timer->name : "end of a sleep or timeout";
  const auto* mail = std::get_if<bots::actor_mail>(&cause);
  if (mail == nullptr)
    return std::holds_alternative<bots::message_sealed>(cause) ? "seal" : "change of presence";
  if (mail->actor.starts_with(bots::step_sender) && !mail->cancels)
    return (mail->kind == bots::mail_kind::answer ? "result of " : "failure of ") +
           (step_name.empty() ? "a step" : "step " + step_name);
  return describe_mail(*mail);
}

} // namespace

std::string describe_mail(const bots::actor_mail& mail) {
  if (mail.cancels)
    return "cancellation";
  if (mail.actor == bots::signal_sender)
    return "signal " + mail.type;
  constexpr std::array kinds{"tell", "call", "answer", "refusal"};
  return kinds.at(static_cast<std::size_t>(mail.kind)) + (mail.answers() || mail.type.empty() ? "" : " " + mail.type) +
         " from " + (mail.bot.empty() ? "" : mail.bot + "/") + readable_key(mail.actor);
}

std::string shown_actor_name(const storage::read_txn& txn, const permalink& bot, const permalink& user) {
  return readable_key(name_as_actor(storage::find_actor_name(txn, bot, user), user));
}

invocation_state find_invocation_state(const storage::read_txn& txn, const storage::invocation_key& key) {
  using enum invocation_state;
  if (const auto state = storage::read_invocation_status(txn, key).current().state; state != unknown)
    return state;
  const auto awaited = read_party(txn, key.bot, key.user).awaited;
  return !awaited ? waiting : awaited->callees.empty() ? sleeping : calling;
}

std::optional<admin::invocations::entry> describe_invocation(const storage::read_txn& txn,
                                                             const storage::invocation_key& key) {
  const auto status = storage::read_invocation_status(txn, key);
  const auto& phase = status.current();
  if (!phase.is_open())
    return std::nullopt;
  const auto bot = storage::find_bot(txn, key.bot).value_or(storage::bot_row{});
  const auto conversation = storage::read_conversation(txn, key.bot, key.user);
  admin::invocations::entry out{.bot = bot.name,
                                .actor = shown_actor_name(txn, key.bot, key.user),
                                .id = phase.id,
                                .state = std::string{name(find_invocation_state(txn, key))},
                                .since_ms = value(phase.since),
                                .started_ms = value(phase.started),
                                .release = value(bot.release),
                                .paused = bot.paused || conversation.status != storage::conversation_status::running,
                                .killed = status.killed != 0 && status.killed == phase.id};
  if (!phase.trace.origin.is_zero())
    out.trace = phase.trace.origin.hex();
  if (const auto invocation = storage::get<storage::table::invocations>(txn, key);
      invocation && (invocation->pinned || key.letter != 0))
    out.release = value(invocation->release);
  if (const auto letter = storage::find_dead_letter(txn, key.bot, key.letter)) {
    out.letter = key.letter;
    out.attempts = letter->attempts;
    out.last_failure = describe_bot_failure(letter->error, letter->trace);
    return out;
  }
  const auto party = read_party(txn, key.bot, key.user);
  if (party.work.begun)
    out.release = value(party.work.begun->release);
  out.attempts = conversation.attempts;
  if (value(status.failed_at) != 0)
    add_failed_attempt(storage::read_past(txn, status.failed_at), key.user, out);
  if (!status.turn.is_open())
    add_awaited(txn, key, party, out);
  return out;
}

void add_journal_events(const storage::read_txn& txn, const storage::invocation_key& key,
                        admin::invocations::details& to) {
  const auto status = storage::read_invocation_status(txn, key);
  const auto invocation = storage::get<storage::table::invocations>(txn, key);
  if (!invocation || (key.letter == 0 && status.current().id != status.wait.id))
    return;
  const auto first = invocation->steps - std::min<std::size_t>(invocation->steps, journal_events_max);
  const journal_owner owner{key.bot, key.user, storage::find_actor_name(txn, key.bot, key.user)};
  for (const auto read = load_journal(owner, *invocation, rows_of_actor(txn, key), first);
       const auto& step : read.steps) {
    const auto request = bots::read_request(step.request);
    const auto position = first + to.journal.size();
    const auto before =
        position == 0 ? std::nullopt : find_journal_entry(invocation->id, position - 1, rows_of_actor(txn, key));
    to.journal.push_back(
        {value(request.now), journal_event_of(request.cause, position == 0, before ? before->step_name : "")});
    for (const auto& each : request.outside)
      if (bots::is_external(each.name))
        to.journal.back().effects.push_back(each.name);
  }
  to.earlier_events = invocation->steps - to.journal.size();
}

} // namespace signet
