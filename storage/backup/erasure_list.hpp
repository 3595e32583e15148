#pragma once
// ERASURE LIST: what people and operators have erased, exported from a store so that a restore from an older backup can
// erase it again.
//
//   {"format": "signet-erasures-1", "cluster": HEX, "since_ms": N, "time_ms": N,
//    "erasures": [{"what": "person" | "inbox" | "message", "who": HEX, "time_ms": N, "place": N, "link": HEX,
//                  "since_ms": N}]}
//
// It names identities and links, and no contents.

#include "messages/entries/deletions.hpp"
#include "storage/lmdb/environment.hpp"

#include <nlohmann/json.hpp>

namespace signet::storage {

struct erasure_list {
  cluster_id cluster{};
  wall_ms since{}; ///< erasures of messages and inboxes before this time may be missing
  wall_ms time{};  ///< later erasures are missing
  std::vector<erasure> erasures{};
};

/// Reads the whole log in short transactions, also beside a running node. Throws storage_failure.
erasure_list export_erasures(const environment& store);
/// Those erasures that a restored store has not applied, each once and with the places that their messages have there.
/// Throws storage_failure.
std::vector<erasure> find_unapplied(const environment& restored, std::vector<erasure> erasures);

nlohmann::json to_json(const erasure& what);
nlohmann::json to_json(const erasure_list& what);
/// malformed: says what is wrong.
result<erasure_list> read_erasure_list(std::string_view text);

} // namespace signet::storage
