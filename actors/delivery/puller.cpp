#include "actors/delivery/puller.hpp"

#include "messages/envelope/delivery.hpp"
#include "storage/retention/pruned_runs.hpp"
#include "storage/retention/erasure.hpp"
#include "storage/views/audiences.hpp"
#include "storage/views/read.hpp"

#include <algorithm>
#include <deque>

namespace signet {
namespace {
// One publish; more small messages than this go into the next.
constexpr std::size_t messages_max = 4'096;
// What a message takes in a delivery beside its body, and a bundle beside its messages, at most.
constexpr std::size_t message_overhead_bytes = 32, bundle_overhead_bytes = 256;

/// Whether the rest of a batch, from this leaf on, is better left for the next publish: it fits there whole, and here it
/// would be cut. A cut batch costs a Merkle tree here and a second signature check at the reader.
bool goes_whole_into_the_next(const stored_batch& batch, std::uint32_t leaf, std::size_t used_bytes,
                              std::size_t payload_bytes_max) {
  std::size_t rest = bundle_overhead_bytes;
  for (; leaf < batch.size(); ++leaf)
    rest += batch.body(leaf).size() + message_overhead_bytes;
  return used_bytes + rest > payload_bytes_max && rest <= payload_bytes_max;
}

/// A batch to many people is read by all of them at about the same time. The first one checks its row and hashes its tree; the others
/// of this thread find that here. An applied record changes only with an entry that lets go: `as_of` is the newest.
std::shared_ptr<const loaded_batch> batch_of(const storage::read_txn& txn, log_index index, log_index as_of, std::size_t leaves_wanted) {
  constexpr std::size_t batches_max = 64, bytes_max = 4U << 20;
  struct kept {
    std::uint64_t store;
    log_index index, as_of;
    std::shared_ptr<const loaded_batch> loaded;
  };
  thread_local std::deque<kept> recent;
  thread_local std::size_t recent_bytes = 0;
  for (const auto& each : recent)
    if (each.index == index && each.as_of == as_of && each.store == txn.opening())
      return each.loaded;
  auto out = std::make_shared<const loaded_batch>(storage::load_batch(txn, index));
  if (leaves_wanted == out->batch.size())
    return out;
  recent.push_front({txn.opening(), index, as_of, out});
  for (recent_bytes += out->raw.view().size(); recent.size() > batches_max || recent_bytes > bytes_max; recent.pop_back())
    recent_bytes -= recent.back().loaded->raw.view().size();
  return out;
}
} // namespace

std::optional<pulled_delivery> pull_inbox(const storage::read_txn& txn, const permalink& who, inbox_position first,
                                          inbox_position last, std::size_t payload_bytes_max) {
  delivery_builder builder{payload_bytes_max};
  std::vector<std::shared_ptr<const loaded_batch>> batches;  // must live until finish()
  const auto as_of = storage::read_retention(txn).newest;
  const auto cleared = value(as_of) == 0 ? inbox_position{} : storage::inbox_gone(txn, who);
  const bool any_to_many = txn.count(storage::table::holders::ref) > 0;
  bool full = false;
  auto position = first;
  while (!full && position <= last) {
    const auto slices = storage::read_inbox(txn, who, position, messages_max,
                                            payload_bytes_max - std::min(payload_bytes_max, builder.size_bytes()));
    if (slices.empty())
      break;
    const auto before = position;
    for (const auto& slice : slices) {
      if (slice.is_pruned()) {
        for (auto left = slice.leaves.size(); left > 0 && !full; --left) {
          full = position > last || builder.message_count() >= messages_max ||
                 !builder.add_reference(position, {}, storage::pruned_link(txn, who, position), 0, true);
          position = next(position);
        }
        if (full)
          break;
        continue;
      }
      batches.push_back(batch_of(txn, slice.index, as_of, slice.leaves.size()));
      const auto& batch = batches.back()->batch;
      if (!builder.empty() && !slice.leaves.empty() &&
          goes_whole_into_the_next(batch, slice.leaves.front(), builder.size_bytes(), payload_bytes_max)) {
        full = true;
        break;
      }
      const bool of_erased = storage::is_signed_by_erased(txn, batch);
      for (const auto leaf : slice.leaves) {
        if (position > last || builder.message_count() >= messages_max) {
          full = true;
          break;
        }
        const bool gone = position <= cleared || of_erased || batch.is_gone(leaf);
        const bool fitted = !gone && any_to_many && storage::is_held_by_many(txn, slice.index, leaf)
                              ? builder.add_to_many(position, slice.index, batch, leaf)
                            : !gone && fits_alone(payload_bytes_max, batch, leaf)
                              ? builder.add(position, slice.index, batch, leaf)
                              : builder.add_reference(position, slice.index, batch.link(leaf), batch.size_of(leaf), gone);
        if (!fitted) {
          full = true;
          break;
        }
        position = next(position);
      }
      if (full)
        break;
    }
    if (position == before)
      break;
  }
  if (builder.empty())
    return std::nullopt;
  const auto end = builder.last();
  return pulled_delivery{builder.finish(), end};
}

} // namespace signet
