#pragma once
// Whether this cluster may write and delete files below a prefix.
//
// The owner record (storage/s3/ownership.hpp) tells a restored cluster from the original. It cannot tell copied data
// directories from the original, because both have the record that it names. So the owner also keeps marking its log:
//
//   heads/EPOCH-INDEX-HASH.RANDOM    an empty object; whoever lacks that log record is not the owner
//
// An idle owner renews its mark too, which tells a takeover that it is still running.

#include "storage/s3/ownership.hpp"

namespace signet::storage {

inline constexpr std::string_view heads_directory = "heads/";

enum class head_marking : std::uint8_t {
  never,
  if_advanced,
  always, ///< this shows that the bucket accepts writes, and that the owner is running
};

struct ownership_request {
  std::uint64_t known_epoch = 0; ///< the log's
  bool may_acquire = false;
  head_marking marking{};
};

/// Returns the epoch, which is at least the known one; 0: nobody has acquired the prefix yet. not_authorized: somebody
/// else owns it. configuration: also if this is not the server on which the log's epoch was acquired.
result<std::uint64_t> confirm_ownership(s3::client& bucket, const s3::claimant& who, const ownership_request& asked);

} // namespace signet::storage
