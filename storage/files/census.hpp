#pragma once
// CENSUS: which nodes hold a verified copy of each stored file, and what follows from that for a change of the members.
// It does no I/O.
//
// The rule: every file has verified copies on a majority of the voters. A node that did not answer counts as holding
// nothing, and as possibly holding the last copy.

#include "messages/envelope/file_tree.hpp"
#include "storage/raft/types.hpp"

#include <functional>
#include <map>
#include <set>

namespace signet::storage {

using node_set = std::set<std::string>;

/// Some files: how many, some of their names, and a token that names exactly this set.
struct file_set {
  static constexpr std::size_t named_max = 1'000;
  std::uint64_t count = 0;
  digest sum{};
  std::vector<file_name> named{};

  void add(const file_name& file);
  void add(const file_set& other);
  std::string token() const;
  /// "2 files (ID, ID)"
  std::string text() const;
};

struct file_census {
  node_set asked{}, silent{};
  std::map<node_set, file_set> by_holders{};
  std::uint64_t partial_blocks = 0; ///< of copies that are not whole; it grows while nodes fetch
  std::uint64_t in_bucket = 0;      ///< files that depend on no node; they are not in `by_holders`
  std::string bucket_problem{};     ///< why their objects could not be checked

  file_set where(const std::function<bool(const node_set& holders)>& fits) const;
  file_set without_majority(const raft::configuration& members) const;
  /// The files for which the change from `members` to `next` is a step away from the rule.
  file_set endangered(const raft::configuration& members, const raft::configuration& next) const;
  /// Why the change must wait; empty: it may be made. `accepted`: a token that the operator has given.
  std::string objection(const raft::configuration& members, const raft::configuration& next,
                        const std::string& accepted) const;
};

} // namespace signet::storage
