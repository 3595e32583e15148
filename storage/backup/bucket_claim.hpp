#pragma once
// How a store identifies its cluster's history to a bucket (storage/s3/ownership.hpp).

#include "messages/envelope/data_key.hpp"
#include "storage/lmdb/environment.hpp"
#include "storage/s3/ownership.hpp"

#include <filesystem>

namespace signet::storage {

/// The field `cluster` of this cluster's claims.
digest claimed_cluster(const cluster_id& cluster);
/// Their field `lineage`. It comes from the newest restore event, which is replicated and never deleted.
digest read_lineage(const read_txn& txn, const cluster_id& cluster);

/// This call and the claimant's has_record open the store, so the process must not have it open at those times.
/// not_found: the store has never run. configuration: it is on hold.
result<s3::claimant> claimant_of(const std::filesystem::path& data, std::shared_ptr<const data_key> encrypted_by);
/// For a running node. `store` outlives the claimant, whose has_record waits up to a second for the log to catch up.
result<s3::claimant> claimant_of(const environment& store, const std::filesystem::path& data);

/// What a store's log says of the prefix for files.
struct logged_claim {
  std::uint64_t epoch = 0;
  bool is_current = false; ///< false: the store was restored since, and needs a higher epoch
};
/// Opens the store. The epoch is 0 unless `url` is the location for files.
result<logged_claim> read_logged_claim(const std::filesystem::path& data,
                                       const std::shared_ptr<const data_key>& encrypted_by, const std::string& url);

} // namespace signet::storage
