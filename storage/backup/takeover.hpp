#pragma once
// TAKEOVER on an operator's request: whether it needs a new epoch, and whether the owner still seems to be running.

#include "storage/backup/bucket_claim.hpp"

namespace signet::storage {

struct takeover_result {
  std::uint64_t epoch = 0;
  bool has_changed = false; ///< false: the claimant was the owner already, and nothing was written
};

/// By the clock of the server. Nothing: the prefix has no owner.
result<std::optional<std::int64_t>> find_owner_idle_s(s3::client& bucket);

/// configuration: also if the owner has written within the last minutes, unless `is_confirmed`.
result<takeover_result> take_over_prefix(s3::client& bucket, const s3::claimant& who, const logged_claim& logged,
                                         bool is_confirmed);

} // namespace signet::storage
