#pragma once
// ROSTER: who is in. Whoever is published is; so closing a cluster keeps them. A ban ends sessions and refuses new
// ones, and leaves all that was said. Sessions ask the same questions before they propose, so that what is refused
// costs no entry.
#include "storage/tables/tables.hpp"

namespace signet::storage {

roster_rules_row read_roster_rules(const read_txn& txn);
/// Whether an admission policy or a quota for everybody has ever been set.
bool has_roster_rules(const read_txn& txn);
person_row read_person(const read_txn& txn, const permalink& who);

enum class entrance : std::uint8_t { refused, free, by_invitation };
/// For the first version of an identity. `invitation` may be zero.
entrance decide_admission(const read_txn& txn, const permalink& who, const digest& invitation, wall_ms now);
void use_invitation(write_txn& txn, const digest& invitation);

/// ok; malformed; already_exists (the word was given out before), not_found (no such invitation), unknown_identity (of
/// a ban or a quota), not_authorized (that is a bot).
ec change_roster(write_txn& txn, log_index index, const roster_change& what);

} // namespace signet::storage
