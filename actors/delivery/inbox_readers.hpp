#pragma once
// The sessions of this node by identity, for delivery before the apply (decision 0047). Thread-safe.

#include "actors/delivery/early_delivery.hpp"
#include "actors/replica/read_barrier.hpp"
#include "storage/replica/local_readers.hpp"

namespace signet {

class inbox_readers final : public storage::local_readers, public std::enable_shared_from_this<inbox_readers> {
public:
  /// It runs on the replica's thread, so it must not block.
  using handler = std::function<void(const early_delivery&)>;
  /// The subscription ends when this is released.
  using subscription = std::shared_ptr<const handler>;

  explicit inbox_readers(std::shared_ptr<read_barrier> barrier) : barrier_{std::move(barrier)} {}

  [[nodiscard]] subscription subscribe(const permalink& recipient, handler deliver);

  bool empty() const override;
  bool contains(const permalink& recipient) const override;
  void offer(const storage::read_txn& effects, log_index index, const permalink& recipient,
             inbox_position first) override;

private:
  std::vector<handler> handlers_of(const permalink& recipient) const;

  std::shared_ptr<read_barrier> barrier_;
  mutable std::mutex mutex_;
  std::multimap<permalink, handler> handlers_;
};

} // namespace signet
