#pragma once
// DEAD LETTERS in the views: their rows, the quota of their senders, and what a retry or a drop does to those who wait
// for them.

#include "messages/entries/entries.hpp"
#include "storage/tables/tables.hpp"

namespace signet::storage {

/// Of one sender at one bot.
inline constexpr std::uint64_t dead_letters_of_sender_max = 10'000;
bool has_too_many_letters(const read_txn& txn, const permalink& bot, const permalink& sender);
/// Stored data: a letter from below feature level 5 has none.
std::optional<letter_terms_row> find_letter_terms(const read_txn& txn, const permalink& bot, std::uint64_t number);

/// The call that the failed turn has taken as a signal. It waits for the letter like the call in its terms.
std::optional<open_call> find_open_signal(const read_txn& txn, const permalink& bot, std::uint64_t number);
/// The row of its actor that says that a cancellation has reached the letter. It is deleted with the letter.
std::string cancellation_key_of_letter(std::uint64_t number);
/// The letter may have been retried or dropped since the turn that writes such a row has read it.
void erase_cancellations_without_letter(write_txn& txn, const permalink& bot, const bot_turn& turn);

/// Creates or renews the letter of a turn, and returns its number. `attempts`: those that have failed before this one.
/// `payload`: of the timer that is the cause.
std::uint64_t write_letter(write_txn& txn, log_index index, wall_ms now, const permalink& bot, bot_row& row,
                           const bot_turn& turn, std::uint32_t attempts, bytes payload);
/// A report that belongs to no conversation, for work that was erased with its person.
void write_anonymous_report(write_txn& txn, log_index index, wall_ms now, const permalink& bot, std::string_view error);
/// The numbers of the letters of one conversation, rising.
std::vector<std::uint64_t> find_letters_of(const read_txn& txn, const bot_user_key& conversation);
/// Deletes the letter with its cause and its journal, and tells nobody.
void forget_letter(write_txn& txn, const permalink& bot, bot_row& row, std::uint64_t number);

/// Stored data: logs below feature level 5 evict the oldest of too many letters at which nobody waits.
inline constexpr std::size_t dead_letters_at_rest_max = 1'000;
void rest_letter(write_txn& txn, const permalink& bot, bot_row& row, charter_row& charter, std::uint64_t number);
/// Somebody waits at it, or tries it again, or it is gone.
void wake_letter(write_txn& txn, const permalink& bot, charter_row& charter, std::uint64_t number);

/// A step starts again at once, and its letter is gone. Any other letter stays until the runner has tried it.
/// ok; not_found: there is no such letter, or it is a report.
ec retry_letter(write_txn& txn, const bot_order_given& order, bot_row& row, charter_row& charter);
/// Whoever waits for the letter receives a failure. `index`: of the order. ok, not_found.
ec drop_letter(write_txn& txn, log_index index, const bot_order_given& order, bot_row& row, charter_row& charter);
/// Nobody waits at this letter any longer.
void go_on_behind(conversation_row& row, std::uint64_t letter);

} // namespace signet::storage
