#pragma once
// OWNERSHIP: only one history of one cluster may write and delete below a prefix.
//
//   owner/EPOCH = {"format": 1, "cluster": HEX, "lineage": HEX, "index": N, "record": HEX}
//
// Records are only added, and the one with the highest epoch counts. The first writer adds epoch 1, and a takeover adds
// the next one. A writer keeps that record and calls check_unchanged() before it publishes or deletes anything.

#include "storage/s3/client.hpp"

namespace signet::storage::s3 {

inline constexpr std::string_view owner_directory = "owner/";

/// A committed log record. A log that has another record at this index belongs to another history.
struct log_anchor {
  log_index index{};
  digest record;
  bool operator==(const log_anchor&) const = default;
};

/// The hashes are opaque here, and reveal nothing about the cluster.
struct claim {
  digest cluster;
  digest lineage; ///< equal on all nodes of a cluster, and changed by every restore
  log_anchor anchor;
  bool operator==(const claim&) const = default;
};

struct owner_record {
  std::uint64_t epoch = 0;
  claim owner;
  bool operator==(const owner_record&) const = default;
};

struct claimant {
  claim self;
  /// False if the claimant's log ends before the anchor or has another record there.
  std::function<bool(const log_anchor&)> has_record;
};

std::string encode_claim(const claim& what);
/// `url` names the record in errors: corrupt, wrong_format.
result<claim> decode_claim(std::string_view text, const std::string& url);

/// Nothing: the prefix has no owner.
result<std::optional<owner_record>> read_owner(client& bucket);
/// configuration: says who else owns the prefix, and what to do.
status check_owner(const client& bucket, const owner_record& found, const claimant& who);
/// The same for an anchor that the owner has written since.
status check_anchor(const client& bucket, const log_anchor& anchor, const claimant& who);
/// Fails unless `who` is the owner, or becomes it because there is none.
result<owner_record> acquire(client& bucket, const claimant& who);
/// Starts a new epoch, which fences the old owner, and is higher than `known_epoch` too. Another cluster's prefix is
/// refused.
result<owner_record> take_over(client& bucket, const claimant& who, std::uint64_t known_epoch);
/// configuration: the prefix has been taken over since.
status check_unchanged(client& bucket, const owner_record& acquired);

} // namespace signet::storage::s3
