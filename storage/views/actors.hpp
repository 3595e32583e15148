#pragma once
// ACTORS in the views: their mail and their rows. Turns, state, timers and dead letters are those of any conversation
// (bots.hpp).
//
// Mail is put into a mailbox by the entry of the turn that sends it, and taken out by the entry of the turn that
// handles it: so it counts once. Apply never looks at contents. Who waits for which answer is the business of runner
// and program.

#include "storage/tables/tables.hpp"

namespace signet::storage {

/// Mail and rows of a turn that counts. `item`: the place of the first one in the entry; it is advanced.
void write_actor_parts(write_txn& txn, log_index index, const permalink& bot, const bot_turn& turn, std::size_t& item);
/// Its content stays if it becomes a dead letter.
void take_mail(write_txn& txn, const permalink& bot, const bot_turn& turn);
void erase_actor_row(write_txn& txn, const actor_row_key& key);
/// Rows about this person go; mail about them loses its content.
void forget_about(write_txn& txn, const permalink& person);

/// Whether a table holds this item of entry `index`.
bool is_in_use(const read_txn& txn, const mail_key& item, const bot_turn& turn, const bot_mail& mail);
bool is_in_use(const read_txn& txn, const mail_key& item, const bot_turn& turn, const bot_row_change& row);

/// Answers, or the other mail, as `after` is; oldest first.
std::vector<mail_place> read_mailbox(const read_txn& txn, const permalink& bot, const permalink& actor,
                                     const mail_place& after, std::size_t max);
/// Empty: it is a person, or was never spoken to.
std::string find_actor_name(const read_txn& txn, const permalink& bot, const permalink& actor);
/// From this key on, until `visit` returns false. The rows of the node are included (messages/entries/invocation.hpp).
void scan_actor_rows(const read_txn& txn, const actor_row_key& from, const std::function<bool(bot_row_change)>& visit);

void write_settings(write_txn& txn, const permalink& bot, const std::vector<bot_setting>& settings);
std::vector<bot_setting> read_settings(const read_txn& txn, const permalink& bot);

} // namespace signet::storage
