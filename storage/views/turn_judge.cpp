// Decides whether the turns of an entry are the next ones of their conversations. See judge_turns in bots.hpp.
#include "storage/views/actors.hpp"
#include "storage/views/bot_seals.hpp"
#include "storage/views/bots.hpp"
#include "storage/views/level.hpp"
#include "storage/views/operator_turns.hpp"
#include "storage/views/read.hpp"

#include <algorithm>
#include <map>

namespace signet::storage {
namespace {

/// What the log has said about a bot before the entry.
struct judging_rules {
  bool is_paused = false;
  // Stored data: early logs, whose bots were started with rules 0, and logs below the levels 3 and 4.
  bool is_early = false, has_journals = false, has_signals = false;
};

/// The same thing to do, whether it is tried for the first time or as a dead letter.
bool is_same_cause(bot_cause a, const bot_cause& b) {
  a.letter = b.letter;
  return a == b;
}

/// Whether the turn resumes or ends a wait, or parks a delayed tell. A turn for a signal does one of these.
bool may_take_signal(const bot_turn& turn) {
  const auto is_for_signal = [](const bot_timer& timer) {
    return value(timer.due) == 0 ? timer.name.is<timers::wait_deadline>() : timer.name.is<timers::delayed_tell>();
  };
  return turn.cause.what != bot_cause::kind::message && turn.cause.letter == 0 &&
         (turn.marks.resumes || std::ranges::any_of(turn.timers, is_for_signal));
}

/// One conversation, as the earlier turns of the entry have left it.
class judged_conversation {
public:
  judged_conversation(const read_txn& txn, const judging_rules& rules, const permalink& bot, const permalink& user)
      : txn_{txn}, rules_{rules}, bot_{bot}, user_{user},
        row_{get<table::conversations>(txn, {bot, user}).value_or(conversation_row{})} {}

  /// One proposal of an epoch is open at a time, so what has this number already is this very turn.
  bool has_happened(const bot_turn& turn) const {
    if (turn.number <= row_.turn || (turn.is_checkpoint() && has_checkpoint(turn)))
      return true;
    return !turn.is_final() && turn.number == row_.turn + 1 && turn.attempt <= row_.attempts;
  }

  /// The number may then belong to the operator's turn.
  bool precedes_edit(const bot_turn& turn) const {
    return turn.number <= row_.turn && turn.number <= find_last_edit(txn_, {bot_, user_});
  }

  /// False: it is not the next turn.
  bool take(const bot_turn& turn) {
    const bool is_signal = serves_wait(turn) && is_waiting_signal(turn.cause) && !is_next_mail(turn.cause.mail);
    if (!may_run(turn) || !is_next_attempt(turn))
      return false;
    if (!is_signal && !is_pinned_presence(turn.cause) && !is_waiting(turn.cause))
      return false;
    move_on(row_, turn);
    if (turn.is_final())
      consume_cause(turn, is_signal);
    return true;
  }

private:
  bool has_checkpoint(const bot_turn& turn) const {
    if (!turn.rows.empty()) // a turn has many checkpoints, and each has its own keys
      return get<table::actor_rows>(txn_, {bot_, user_, turn.rows.front().key}).has_value();
    return get<table::begun_turns>(txn_, {bot_, user_}).value_or(begun_row{}).turn == turn.number;
  }

  bool serves_wait(const bot_turn& turn) const {
    return rules_.has_signals && (may_take_signal(turn) || turn.cause.timer.is_of_step());
  }

  bool ends_wait(const bot_cause& cause) const {
    using namespace timers;
    return rules_.has_journals &&
           (cause.mail.answers || cause.timer.is<wait_deadline, cancellation, program_deadline>());
  }

  /// The retry of one dead letter may wait while the conversation is stopped at another.
  bool may_run(const bot_turn& turn) const {
    if (rules_.is_early && (rules_.is_paused || row_.status == conversation_status::paused))
      return false;
    return row_.letter == 0 || turn.cause.letter != 0 || ends_wait(turn.cause) || serves_wait(turn) ||
           turn.cause.timer.is_operator_call();
  }

  bool is_next_attempt(const bot_turn& turn) const {
    return turn.number == row_.turn + 1 && turn.attempt == row_.attempts + 1 &&
           (row_.attempts == 0 || turn.cause == row_.cause);
  }

  /// A deployment may end the watch for presence while a pinned turn handles a change.
  bool is_pinned_presence(const bot_cause& cause) const {
    return rules_.has_journals && cause.change != 0 && cause.letter == 0 && cause == row_.cause;
  }

  bool is_waiting(const bot_cause& cause) const {
    using enum bot_cause::kind;
    if (cause.letter != 0)
      return is_waiting_retry(cause);
    switch (cause.what) {
      case message: return is_next_message(cause.position);
      case timer: return is_set(cause.timer, cause.due);
      case online:
      case offline: return rules_.is_early || is_untold_presence(cause);
      case sealed: return waits_for_seal(txn_, bot_, user_, cause.seal) && std::ranges::count(seals_, cause.seal) == 0;
      case mail: return is_next_mail(cause.mail);
    }
    return false;
  }

  bool is_waiting_retry(const bot_cause& cause) const {
    const auto letter = get<table::dead_letters>(txn_, {bot_, cause.letter});
    return letter && letter->user == user_ && is_same_cause(letter->cause, cause) &&
           get<table::letter_retries>(txn_, {bot_, cause.letter}) && std::ranges::count(letters_, cause.letter) == 0;
  }

  bool is_next_message(inbox_position position) const {
    const auto queued = first_queued(txn_, bot_, user_, row_.handled);
    return queued && position == std::max(queued->second.first, next(row_.handled));
  }

  bool is_set(const timer_name& timer, wall_ms due) const {
    if (const auto changed = timers_.find(timer); changed != timers_.end())
      return value(due) != 0 && changed->second == due;
    const auto stored = get<table::bot_timer_names>(txn_, {bot_, user_, timer.stored()});
    return stored && stored->due == due;
  }

  bool is_untold_presence(const bot_cause& cause) const {
    const auto row = find_presence(txn_, bot_, user_);
    const auto told = std::max(presence_told_, row ? row->told : 0);
    return row && cause.change > told && cause.change <= row->newest && (cause.change - told) % 2 == 1 &&
           row->online_after(cause.change) == (cause.what == bot_cause::kind::online);
  }

  bool is_next_mail(const mail_place& place) const {
    for (const auto& each : read_mailbox(txn_, bot_, user_, place.answers ? answer_ : mail_, signals_.size() + 1))
      if (std::ranges::count(signals_, each) == 0)
        return each == place;
    return false;
  }

  bool is_waiting_signal(const bot_cause& cause) const {
    return cause.what == bot_cause::kind::mail && !cause.mail.answers && mail_ < cause.mail &&
           std::ranges::count(signals_, cause.mail) == 0 &&
           get<table::mailboxes>(txn_, {bot_, user_, false, cause.mail.index, cause.mail.item});
  }

  void consume_cause(const bot_turn& turn, bool is_signal) {
    const auto& cause = turn.cause;
    if (cause.letter != 0)
      letters_.push_back(cause.letter);
    else if (cause.what == bot_cause::kind::timer)
      timers_[cause.timer] = turn.marks.keeps_wait ? cause.due : wall_ms{};
    else if (cause.change != 0)
      presence_told_ = cause.change;
    else if (cause.what == bot_cause::kind::sealed)
      seals_.push_back(cause.seal);
    else if (is_signal)
      signals_.push_back(cause.mail);
    else if (cause.what == bot_cause::kind::mail)
      (cause.mail.answers ? answer_ : mail_) = cause.mail;
    for (const auto& timer : turn.timers)
      timers_[timer.name] = timer.due;
  }

  const read_txn& txn_;
  const judging_rules& rules_;
  permalink bot_, user_;
  conversation_row row_;

  // What the earlier turns of the entry have handled or changed. The store does not show it yet.
  std::map<timer_name, wall_ms> timers_; // 0: it is gone
  std::vector<std::uint64_t> letters_;
  std::uint64_t presence_told_ = 0;
  std::vector<sealed_place> seals_;
  mail_place mail_{}, answer_{.answers = true}; // the newest ones
  std::vector<mail_place> signals_;             // mail that was taken out of order
};

} // namespace

turns_verdict judge_turns(const read_txn& txn, const permalink& bot, const bot_row& row,
                          std::span<const bot_turn> turns) {
  if (row.epoch == 0) // nobody runs it
    return turns_verdict::refused;
  const auto level = find_level(txn);
  const judging_rules rules{.is_paused = row.paused,
                            .is_early = read_charter(txn, bot).rules == 0,
                            .has_journals = level >= level_of_journals,
                            .has_signals = level >= level_of_checkpoints};
  std::map<permalink, judged_conversation> conversations;
  std::size_t happened = 0;
  for (const auto& turn : turns) {
    auto& conversation = conversations.try_emplace(turn.user, txn, rules, bot, turn.user).first->second;
    if (conversation.precedes_edit(turn))
      return turns_verdict::refused;
    if (conversation.has_happened(turn))
      ++happened;
    else if (happened > 0 || !conversation.take(turn))
      return turns_verdict::refused;
  }
  if (happened == 0)
    return turns_verdict::fine;
  return happened == turns.size() ? turns_verdict::repeated : turns_verdict::refused;
}

} // namespace signet::storage
