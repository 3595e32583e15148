#pragma once
// The readers on this node, as the replica sees them. They can get a committed message before it is applied.

#include "messages/ids.hpp"
#include "storage/lmdb/environment.hpp"

namespace signet::storage {

/// Called on the replica's thread.
class local_readers {
public:
  virtual ~local_readers() = default;
  virtual bool empty() const = 0;
  virtual bool contains(const permalink& recipient) const = 0;
  /// `effects` is an uncommitted transaction that has applied the log up to `index`. These entries are committed, so
  /// its positions are final. Those from `first` on, if there are any, have not been offered before.
  virtual void offer(const read_txn& effects, log_index index, const permalink& recipient, inbox_position first) = 0;
};

} // namespace signet::storage
