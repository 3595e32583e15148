#pragma once
// REVOCATIONS: what a cluster no longer allows, exported from its state. A restored node proposes the ordinary entries
// that bring each of them about again.
//
//   {"time_ms": N, "all": [{"what": NAME, "subject": HEX}], "checksum": HEX}

#include "messages/envelope/keys.hpp"
#include "storage/lmdb/environment.hpp"

#include <nlohmann/json_fwd.hpp>

namespace signet::storage {

struct revocation {
  enum class kind : std::uint8_t {
    identity,   ///< a signed version of an identity that has removed a device or replaced a key
    ban,        ///< a permalink
    invitation, ///< the hash of one that was withdrawn
    grant,      ///< the permalink of a monitor, or a grant for a bot that is revoked or read-only
    admission,  ///< one byte: the policy, which is only ever made stricter
    gateways,   ///< the keys of those that are still authorized
    accounts,   ///< of one replicated gateway; see gateway_access.hpp
  };
  kind what{};
  bytes subject{};
  bool operator==(const revocation&) const = default;
};

struct revocation_list {
  wall_ms time{};                ///< of the state; 0: there is no list
  std::vector<revocation> all{}; ///< in the order in which they are applied
};

revocation_list export_revocations(const read_txn& txn);
/// It changes whenever the export does, and costs a few rows.
digest revocation_mark(const read_txn& txn);
/// A ban can be lifted, so the newer list counts. Only withdrawn invitations, which stay so, are added to it.
void merge_older_revocations(revocation_list& into, const revocation_list& older);
/// Those that a restored store lacks. None if the list is older than its log, which may have lifted them since.
revocation_list find_unapplied(const read_txn& restored, revocation_list list);
/// Nothing: the revocation is in effect. Otherwise ask again once the entry is applied.
std::optional<bytes> next_entry_for(const read_txn& txn, const revocation& what, const signing_key& node_key);

nlohmann::json to_json(const revocation_list& what);
/// corrupt: the checksum does not match. Throws nlohmann::json::exception and std::invalid_argument for a wrong field.
result<revocation_list> read_revocations(const nlohmann::json& from);

} // namespace signet::storage
