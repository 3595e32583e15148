#include "actors/delivery/inbox_readers.hpp"

#include "actors/delivery/puller.hpp"
#include "storage/views/read.hpp"

namespace signet {

inbox_readers::subscription inbox_readers::subscribe(const permalink& recipient, handler deliver) {
  std::unique_lock lock{mutex_};
  const auto place = handlers_.emplace(recipient, std::move(deliver));
  lock.unlock();
  const auto end = [self = shared_from_this(), place](const handler*) {
    const std::lock_guard ending{self->mutex_};
    self->handlers_.erase(place);
  };
  return {&place->second, end};
}

bool inbox_readers::empty() const {
  const std::lock_guard lock{mutex_};
  return handlers_.empty();
}

bool inbox_readers::contains(const permalink& recipient) const {
  const std::lock_guard lock{mutex_};
  return handlers_.contains(recipient);
}

std::vector<inbox_readers::handler> inbox_readers::handlers_of(const permalink& recipient) const {
  const std::lock_guard lock{mutex_};
  std::vector<handler> out;
  for (auto [each, end] = handlers_.equal_range(recipient); each != end; ++each)
    out.push_back(each->second);
  return out;
}

void inbox_readers::offer(const storage::read_txn& effects, log_index index, const permalink& recipient,
                          inbox_position first) {
  constexpr std::size_t payload_bytes_max = 256U << 10; // far more than the replica offers at once
  const auto last = storage::read_inbox_head(effects, recipient);
  auto pulled = last < first ? std::nullopt : pull_inbox(effects, recipient, first, last, payload_bytes_max);
  if (!pulled)
    return;
  barrier_->promise(index); // a request that follows the delivery must see the message
  const early_delivery messages{first, pulled->last, share(std::move(pulled->payload))};
  for (const auto& deliver : handlers_of(recipient))
    deliver(messages);
}

} // namespace signet
