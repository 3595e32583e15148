#pragma once
// COPY SEARCH: finds signed messages of people in what bots have written. It reads contents, so it is no part of apply
// (copies.hpp).
//
// A bot gets such a message as one base64url text, and only if its manifest asks for signatures. Other bots are not
// searched.

#include "messages/entries/deletions.hpp"
#include "storage/lmdb/environment.hpp"

namespace signet::storage {

class copy_search {
public:
  /// Searches a bounded part of the records that are applied and not searched yet. Returns what to propose, if
  /// anything. The same copies are returned again until they are applied.
  std::optional<found_copies> step(const read_txn& txn);
  /// Whether the last step has reached the end of the log.
  bool is_at_end() const { return is_at_end_; }
  /// Every copy up to this record is known to apply.
  log_index complete_up_to() const { return searched_; }

private:
  log_index searched_{};
  bool is_at_end_ = false;
};

} // namespace signet::storage
