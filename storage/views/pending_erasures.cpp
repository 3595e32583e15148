#include "storage/views/pending_erasures.hpp"

#include "storage/views/invocation_states.hpp"
#include "storage/views/letters.hpp"
#include "storage/views/read.hpp"
#include "storage/views/subjects.hpp"
#include "storage/views/timers.hpp"

#include <algorithm>

namespace signet::storage {
namespace {

/// Part of the replicated state.
constexpr std::string_view unfinished_work_error =
    "a person was erased while their conversation had unfinished work, which was deleted with them; check what it has "
    "done, then drop this letter";

wall_ms deadline_from(wall_ms now) { return wall_ms{value(now) + erasure_grace_ms}; }

bool has_step_about(const read_txn& txn, const permalink& who, const bot_user_key& actor, std::uint64_t invocation) {
  const about_key first{who, {actor.bot, actor.user, journal_prefix(invocation)}};
  bool out = false;
  scan<table::rows_about>(txn, encode_key(first), [&](const about_key& key, empty_value) {
    const bool is_of_journal = key.person == who && key.row.bot == actor.bot && key.row.actor == actor.user &&
                               key.row.key.starts_with(first.row.key);
    out = is_of_journal && is_journal_step(key.row.key, invocation);
    return is_of_journal && !out;
  });
  return out;
}

/// False: the cancellation of an earlier invocation is still set. Its turn may be running, so it must not move.
bool set_cancellation(write_txn& txn, const bot_user_key& actor, std::uint64_t invocation) {
  const timer_name name = timers::cancellation{};
  const wall_ms due{invocation};
  if (const auto pending = get<table::bot_timer_names>(txn, {actor.bot, actor.user, name.stored()}))
    return pending->due == due;
  const auto payload = std::to_string(invocation).append(erasure_cancellation);
  put_timer(txn, actor.bot, actor.user, {name, due, to_bytes(as_bytes(payload))});
  return true;
}

/// A handler that is suspended without a journal cannot be told.
void cancel_once(write_txn& txn, const bot_user_key& actor) {
  auto suspended = read_open_work(txn, actor.bot, actor.user).suspended;
  if (!suspended || suspended->steps == 0 || suspended->is_cancelled_by_erasure ||
      !set_cancellation(txn, actor, suspended->id))
    return;
  suspended->is_cancelled_by_erasure = true;
  put<table::invocations>(txn, {actor.bot, actor.user}, *suspended);
}

bool can_run(const read_txn& txn, const bot_user_key& actor) {
  return !find_bot(txn, actor.bot).value_or(bot_row{}).paused &&
         read_conversation(txn, actor.bot, actor.user).status == conversation_status::running;
}

bool is_waiting(const read_txn& txn, const mail_key& key, const mail_row& mail) {
  return get<table::mailboxes>(txn, {key.bot, mail.to, key.place.answers, key.place.index, key.place.item}).has_value();
}

/// A first turn that has failed before it acted has left nothing half done.
bool may_have_acted(const read_txn& txn, const bot_user_key& conversation, std::uint64_t letter) {
  const auto terms = find_letter_terms(txn, conversation.bot, letter).value_or(letter_terms_row{}).terms;
  const auto invocation = find_invocation_of_letter(txn, conversation.bot, conversation.user, letter);
  if (terms.what != letter_kind::turn || terms.owes_answer() || (invocation && invocation->pinned))
    return true;
  return invocation &&
         txn.last_with_prefix(table::actor_rows::ref, encode_key(actor_row_key{conversation.bot, conversation.user,
                                                                               checkpoint_prefix(invocation->id)}));
}

bool has_unfinished_work(const read_txn& txn, const bot_user_key& conversation) {
  const auto work = read_open_work(txn, conversation.bot, conversation.user);
  const auto is_pinned = [](const std::optional<invocation_row>& row) { return row && row->pinned; };
  return work.begun || is_pinned(work.suspended) || is_pinned(work.parked) ||
         std::ranges::any_of(find_letters_of(txn, conversation),
                             [&](std::uint64_t letter) { return may_have_acted(txn, conversation, letter); });
}

} // namespace

std::vector<pending_erasure> read_pending_erasures(const read_txn& txn) {
  std::vector<pending_erasure> out;
  scan<table::pending_erasures>(txn, {}, [&](const id_key<permalink>& key, const due_row& row) {
    out.push_back({key.id, row.due});
    return true;
  });
  return out;
}

bool is_being_erased(const read_txn& txn, const permalink& who) {
  return txn.count(table::pending_erasures::ref) > 0 && get<table::pending_erasures>(txn, {who});
}

bool awaits_erasure(const read_txn& txn, const bot_user_key& actor, std::uint64_t invocation) {
  return std::ranges::any_of(read_pending_erasures(txn), [&](const pending_erasure& each) {
    return each.who == actor.user || has_step_about(txn, each.who, actor, invocation);
  });
}

std::vector<bot_user_key> find_personal_invocations(const read_txn& txn, const permalink& who) {
  std::vector<bot_user_key> out;
  for (const auto& each : read_bots(txn)) {
    const auto work = read_open_work(txn, each.bot, who);
    if ((work.suspended && work.suspended->pinned) || ((work.suspended || work.begun) && can_run(txn, {each.bot, who})))
      out.push_back({each.bot, who});
  }
  scan<table::rows_about>(txn, who.view(), [&, rows = txn.rows_so_far()](const about_key& key, empty_value) {
    const bot_user_key actor{key.row.bot, key.row.actor};
    const bool is_new = key.person == who && actor.user != who && (out.empty() || out.back() != actor);
    if (is_new && is_key_of_node(key.row.key))
      if (const auto suspended = get<table::invocations>(txn, {actor.bot, actor.user});
          suspended && is_journal_step(key.row.key, suspended->id))
        out.push_back(actor);
    txn.forget_rows(rows);
    return key.person == who;
  });
  return out;
}

bool has_personal_mail(const read_txn& txn, const permalink& who) {
  bool out = false;
  scan<table::mail>(txn, {}, [&, rows = txn.rows_so_far()](const mail_key& key, const mail_row& mail) {
    out = mail.head.about == who && is_waiting(txn, key, mail) && can_run(txn, {key.bot, mail.to});
    txn.forget_rows(rows);
    return !out;
  });
  return out;
}

bool is_erasure_due(const read_txn& txn, const permalink& who, wall_ms now) {
  const auto pending = get<table::pending_erasures>(txn, {who});
  // A clock that was set back must not postpone the deletion. The clocks of two leaders may differ a little.
  if (pending && (pending->due <= now || pending->due > deadline_from(deadline_from(now))))
    return true;
  return find_personal_invocations(txn, who).empty() && !has_personal_mail(txn, who);
}

std::optional<permalink> find_due_erasure(const read_txn& txn, wall_ms now) {
  for (const auto& each : read_pending_erasures(txn))
    if (is_erasure_due(txn, each.who, now))
      return each.who;
  return find_subject_of_erased(txn);
}

void begin_erasure(write_txn& txn, const permalink& who, wall_ms now) {
  put<table::pending_erasures>(txn, {who}, {deadline_from(now)});
  auto person = read_person(txn, who);
  person.banned = true;
  put<table::people>(txn, {who}, person);
  for (const auto& actor : find_personal_invocations(txn, who))
    cancel_once(txn, actor);
}

void cancel_for_erasure(write_txn& txn, const permalink& bot, const bot_turn& turn) {
  const bool is_cancellation = turn.cause.timer.is<timers::cancellation>();
  if (!is_cancellation && txn.count(table::pending_erasures::ref) == 0)
    return;
  const bot_user_key actor{bot, turn.user};
  const auto suspended = read_open_work(txn, bot, turn.user).suspended;
  if (!suspended)
    return;
  if (suspended->is_cancelled_by_erasure) {
    // The journal was deleted during this turn, and that deletion has relied on the timer that the turn has used up.
    if (is_cancellation && suspended->calls && !awaits_erasure(txn, actor, suspended->id))
      set_cancellation(txn, actor, suspended->id);
    return;
  }
  const auto state = read_invocation_status(txn, {bot, turn.user}).wait.state;
  const bool is_idle = state == invocation_state::sleeping || state == invocation_state::waiting;
  if (is_idle && awaits_erasure(txn, actor, suspended->id))
    cancel_once(txn, actor);
}

void report_unfinished_work(write_txn& txn, log_index index, wall_ms now, const bot_user_key& conversation) {
  if (has_unfinished_work(txn, conversation))
    write_anonymous_report(txn, index, now, conversation.bot, unfinished_work_error);
}

} // namespace signet::storage
