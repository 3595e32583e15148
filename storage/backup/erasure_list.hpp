#pragma once
// ERASURE LIST: what people and operators have erased, exported from a store so that a restore from an older backup can
// erase it again.
//
//   {"format": "signet-erasures-1", "cluster": HEX, "since_ms": N, "time_ms": N,
//    "erasures": [{"what": "person" | "inbox" | "message", "who": HEX, "time_ms": N, "place": N, "link": HEX,
//                  "since_ms": N}],
//    "rollbacks": [{"since_ms": N, "time_ms": N}], "checksum": HEX, "revocations": {see revocations.hpp}}
//
// "rollbacks" is absent unless the cluster was restored. The list names identities and links, and holds no messages.
// "checksum" is that of a row (storage/README.md) with the format as table name, an empty key, and as value the fields
// before it in compact JSON with sorted keys. An operator may remove it to apply a damaged or edited list.

#include "messages/entries/deletions.hpp"
#include "storage/backup/revocations.hpp"

#include <nlohmann/json.hpp>

namespace signet::storage {

/// An earlier restore. Whatever the cluster accepted between these two times is not in its log, but may be in a backup.
struct rollback {
  wall_ms last_before{}, first_after{};
  bool operator==(const rollback&) const = default;
};

struct erasure_list {
  cluster_id cluster{};
  wall_ms since{}; ///< erasures of messages and inboxes before this time may be missing
  wall_ms time{};  ///< later erasures are missing
  std::vector<erasure> erasures{};
  std::vector<rollback> rollbacks{};
  revocation_list revoked{};
};

/// If a restore has rolled back the last entry of a backup, its messages may have been resent under other links, and
/// the list knows only those. Returns the time of that restore if messages or inboxes were erased after it.
std::optional<wall_ms> find_rollback_before_erasures(const erasure_list& list, wall_ms last_entry_time);

/// Reads the whole log in short transactions, also beside a running node. Throws storage_failure.
/// Given an `earlier` export that reached the index `after`, it reads only the rest.
erasure_list export_erasures(const environment& store, log_index after = {}, const erasure_list& earlier = {});
/// Whether one of these records may add to the list. Throws storage_failure.
bool has_erasure(const environment& store, log_index after, log_index end);
/// Its time is that of the newest list, and it is complete as far back as the lists overlap.
erasure_list merge_erasure_lists(const cluster_id& cluster, std::vector<erasure_list> lists);
/// Those erasures that a restored store has not applied, each once and with the places that their messages have there.
/// Throws storage_failure.
std::vector<erasure> find_unapplied(const environment& restored, std::vector<erasure> erasures);

nlohmann::json to_json(const erasure& what);
nlohmann::json to_json(const erasure_list& what);
/// malformed: says what is wrong. corrupt: the checksum does not match.
result<erasure_list> read_erasure_list(std::string_view text);

} // namespace signet::storage
