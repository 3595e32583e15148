// The entries that a new leader appends before any proposal. A committed entry commits all earlier ones, so nothing
// that this release writes is applied below the minimum feature level, or before a new cluster's admission policy.

#include "storage/replica/state.hpp"

namespace signet::storage {
namespace {

/// Whether the log has no commands but those that precede the admission policy. An earlier leader may have replicated
/// only some of its first entries.
bool is_new_log(const read_txn& txn, log_index last) {
  for (log_index index{1}; index <= last; index = next(index)) {
    const auto record = event_log::find(txn, index);
    if (!record) // pruned
      return false;
    if (static_cast<raft::entry_type>(record->type) != raft::entry_type::command)
      continue;
    const auto is_its_kind = [number = entry_kind_number(record->payload)](entry_kind kind) {
      return number == static_cast<std::uint16_t>(kind);
    };
    if (!is_its_kind(entry_kind::founded) && !is_its_kind(entry_kind::level_raised))
      return false;
  }
  return true;
}

} // namespace

std::vector<bytes> replica_store::state::first_entries() const {
  const auto& rules = options.first_entries;
  const bool is_new = txn ? is_new_log(*txn, head.index) : is_new_log(env->read(), head.index);
  std::vector<bytes> out;
  if (!founded)
    out.push_back(founded_entry(identity.cluster));
  if (level_in_log() < rules.level_min)
    out.push_back(level_raised_entry(is_new ? rules.founding_level : rules.level_min));
  if (is_new && !rules.founding_policy.empty())
    out.push_back(rules.founding_policy);
  return out;
}

} // namespace signet::storage
