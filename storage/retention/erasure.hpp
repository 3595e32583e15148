#pragma once
// ERASURE: contents go because somebody wants it. What is small goes with the entry that says so. An inbox or a person
// is not served from that entry on, and goes in the steps that follow (steps.hpp).
#include "storage/views/erased.hpp"

namespace signet::storage {

struct applying;
struct past_record;
class redaction_plan;

/// What apply would say. message: not_found (also: of somebody else), acknowledged. person: unknown_identity,
/// not_authorized (a bot). Of the device: what judge_key says, banned.
ec validate_retention_command(const read_txn& txn, const retention_command& what);
/// What a client wants, made exact: the link of a record's only message, the end of the inbox. Nothing: it is gone
/// already.
std::expected<std::optional<retention_command>, ec> resolve_erasure(const read_txn& txn, retention_command command);
/// Behind every entry: what it holds of the erased goes at once, and so does what was refused in it, but for the
/// evidence of forks.
void keep_only_what_counts(applying& at, const entry_result& out);
/// Deletes applying::ended_file_keys from their table and from the log, and redacts applying::ended_items.
void delete_row_secrets(applying& at);

/// The first log index from which every kept record before `end` is newer than `time`.
log_index first_index_after(const read_txn& txn, wall_ms time, log_index end);

/// Deletes what the record holds of erased people. mentions.cpp must list every person for whom this has an effect.
void purge_record(redaction_plan& work, const past_record& record);

} // namespace signet::storage
