// What consensus sends, with the entries that it only counts.

#include "storage/replica/state.hpp"

#include <algorithm>

namespace signet::storage {

using raft::entry_type;

namespace {

/// Consensus repeats its window at every heartbeat for a member that has not answered, which is mostly one that is busy.
constexpr std::uint32_t repeated_entries_max = 256;

} // namespace

void replica_store::state::ask_for_shipment(raft::server_id to, log_index target) {
  raft::install_snapshot wanted;
  wanted.snapshot.index = target;
  staged_messages.push_back({to, std::move(wanted), {}});
}

void replica_store::state::stage(raft::outgoing&& message) {
  auto* append = std::get_if<raft::append_entries>(&message.body);
  if (append == nullptr) {
    staged_messages.push_back({message.to, std::move(message.body), {}});
    return;
  }
  // For consensus it is as if the entries had been lost: the results of what is shipped tell it how far the member is.
  if (std::find(shipped_to.begin(), shipped_to.end(), message.to) != shipped_to.end())
    append->fill_count = 0;
  // Consensus remembers entries that may be gone. Every member holds the snapshot: shipping asks where this one stands.
  if (append->fill_count > 0 && append->prev_index < begins.standing.index && !SIGNET_BUG("SEND_FOLDED")) {
    append->fill_count = 0;
    ask_for_shipment(message.to, next(begins.standing.index));
  }
  if (append->fill_count > 0 && std::exchange(sent_behind[message.to], append->prev_index) == append->prev_index)
    append->fill_count = std::min<decltype(append->fill_count)>(append->fill_count, repeated_entries_max);
  if (txn) {
    stage_append(*txn, message.to, std::move(*append));
  } else {
    stage_append(env->read(), message.to, std::move(*append));
  }
}

void replica_store::state::stage_append(const read_txn& from, raft::server_id to, raft::append_entries whole) {
  auto part = whole;
  part.fill_count = 0;
  auto chain = chain_at(from, part.prev_index);
  std::size_t size_bytes = 0, window_bytes = 0;
  auto send = [&] { staged_messages.push_back({to, part, chain}); };
  for (std::uint64_t i = 1; i <= whole.fill_count; ++i) {
    auto index = log_index{value(whole.prev_index) + i};
    if (window_bytes >= options.window_bytes_max) {
      ask_for_shipment(to, log_index{value(whole.prev_index) + whole.fill_count});
      break;
    }
    auto entry = entry_at(from, index);
    window_bytes += entry.payload.size();
    if (part.entries.size() == peer::items_max ||
        (!part.entries.empty() && size_bytes + entry.payload.size() > options.append_bytes_max)) {
      send();
      part.prev_index = log_index{value(index) - 1};
      part.prev_term = part.entries.back().term;
      chain = chain_at(from, part.prev_index);
      part.entries.clear();
      size_bytes = 0;
    }
    size_bytes += entry.payload.size();
    part.entries.push_back(std::move(entry));
  }
  send();
}

raft::entry replica_store::state::entry_at(const read_txn& from, log_index index) {
  if (const auto* kept = unapplied.find(index))
    return kept->entry;
  const auto found = event_log::find(from, index);
  if (!found)
    stop(ec::corrupt, "log record " + to_string(index) + " is missing");
  return {found->term, static_cast<entry_type>(found->type), to_bytes(found->payload)};
}

digest replica_store::state::chain_at(const read_txn& from, log_index index) const {
  if (index == head.index)
    return head.hash;
  if (index == log_index{} || index > head.index)
    return {};
  if (const auto* behind = unapplied.find(next(index)))
    return behind->previous;
  if (const auto behind = event_log::find(from, next(index)))
    return behind->previous;
  const auto own = event_log::find(from, index);
  return own ? record_hash(index, *own) : digest{};
}

} // namespace signet::storage
