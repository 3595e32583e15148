#pragma once
// LOG REPAIR: a log record that was damaged on this disk comes back from another node. The record behind it names its
// hash, so it does not matter who gave it: it is the right one or it is refused. The newest record is named by nobody
// and cannot come back so. The hash is the same with and without deleted contents. So the other node must have applied
// every deletion that this one has.

#include "storage/replica/store.hpp"

#include <functional>

namespace signet::storage {

/// The log record that a storage_failure is about; nothing: another row, or more than a row.
std::optional<log_index> find_damaged_record(const std::string& failure);

/// The stored value of a record, to be given to a node that asks for it; nothing: not here.
std::optional<bytes> read_record(const read_txn& txn, log_index index);

/// Fetches the stored value of a record from a node that has applied at least the entry `applied`.
using record_source = std::function<result<bytes>(log_index index, log_index applied)>;
/// Puts back these records of a store that nobody has open, and others that turn out to be damaged near them or near
/// the end, where a start reads. `fetch` asks another node for a stored value. Returns all of them, in order; they are
/// durable then, or nothing has changed. corrupt: more is damaged than records; not_found: not a record that another
/// one names; bad_signature: the other node holds something else; the errors of `fetch` and of environment::open.
result<std::vector<log_index>> repair_records(const replica_options& options, const std::vector<log_index>& which,
                                              const record_source& fetch);

} // namespace signet::storage
