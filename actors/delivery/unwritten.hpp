#pragma once
// UNWRITTEN: logins and acknowledgements while the log has no room for them.
//
// The problem: each login is an entry, so any reserve is used up in time, and then nobody reads.
// The idea: when it is, a known key is let in without an entry, and this node remembers what the log would. Such a
// session ends with its connection, is not renewed, and is unknown to bots and other nodes; revoking and banning end it
// like any other. A restart forgets what stands here: messages are delivered again, and a token of the last five
// minutes may work once more.
#include "messages/entries/entries.hpp"

#include <map>
#include <mutex>

namespace signet {

/// Above every index of the log.
inline constexpr std::uint64_t first_unwritten_epoch = 1ULL << 63;
constexpr bool is_unwritten(std::uint64_t epoch) { return epoch >= first_unwritten_epoch; }

/// Thread-safe. Holds a line for each device, and for each token until it ends.
class unwritten {
public:
  /// In place of apply: an epoch, or token_spent.
  entry_result open(const session_opening& what, wall_ms now);
  bool is_spent(const public_key& device, const token_nonce& nonce) const;

  void move(const cursor_moved& to);
  /// 0: the log knows all.
  inbox_position cursor_of(const public_key& device) const;

  /// Counts a new version of an identity that takes from the last room. False: it has had its share, and others may
  /// need theirs.
  bool may_revoke(const permalink& who);

private:
  mutable std::mutex mutex_;
  std::uint64_t next_epoch_ = first_unwritten_epoch;
  std::map<std::pair<public_key, token_nonce>, wall_ms> spent_until_;
  std::map<public_key, inbox_position> cursors_;
  std::map<permalink, unsigned> revocations_;
};

} // namespace signet
