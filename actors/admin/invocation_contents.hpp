#pragma once
// Reads the input and the results of a finished invocation from the log. Nothing is shown that was erased or deleted,
// even if its record has not been redacted yet.

#include "actors/admin/finished_invocations.hpp"

namespace signet {

admin::invocations::invocation_contents read_invocation_contents(const storage::read_txn& txn, const permalink& bot,
                                                                 const last_turn& last);
/// The input is the cause of the turn that has failed.
result<admin::invocations::invocation_contents> read_letter_contents(const storage::read_txn& txn, const permalink& bot,
                                                                     std::uint64_t letter);
std::optional<bot_mail> find_mail_in_log(const storage::read_txn& txn, const mail_place& place);

} // namespace signet
