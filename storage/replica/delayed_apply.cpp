// Decides when committed entries are applied: see docs/decisions/0047-apply-on-demand.md.

#include "messages/entries/entry_reader.hpp"
#include "storage/replica/state.hpp"
#include "storage/views/read.hpp"

namespace signet::storage {
namespace {

/// More than this is applied at once. A trial would cost more than the commit that it saves, and a later append would
/// have to wait for the work.
constexpr std::uint64_t small_entries_max = 16;
constexpr std::size_t small_bytes_max = 16U << 10;
/// Each trial starts again at the applied index, so a node that runs trials collects fewer entries.
constexpr std::uint64_t repeated_in_trials_max = 3;
/// From then on the next append takes the entries along, so that they seldom need a commit of their own.
constexpr std::uint64_t share_after_ms = 20;
static_assert(share_after_ms < apply_delay_ms);

bool is_batch(const raft::entry& entry) {
  return entry_kind_number(entry.payload) == static_cast<std::uint16_t>(entry_kind::batch_accepted);
}

} // namespace

bool replica_store::state::has_plain_tail() const {
  return options.early_answers && !core->sole_voter() && !late && tail.is_plain_from(next(applied.index));
}

bool replica_store::state::is_small(log_index target) {
  if (value(target) - value(applied.index) > small_entries_max)
    return false;
  std::size_t size_bytes = 0;
  for (auto index = next(applied.index); index <= target; index = next(index))
    size_bytes += tail.find(index)->entry.payload.size();
  return size_bytes <= small_bytes_max;
}

const std::vector<permalink>& replica_store::state::recipients_at(log_index index) {
  auto& [entry, recipients] = *tail.find(index);
  if (!recipients)
    recipients = is_batch(entry) ? recipients_of(batch_in_entry(entry.payload)) : std::vector<permalink>{};
  return *recipients;
}

replica_store::state::demand replica_store::state::demand_of_proposers(log_index target) {
  auto out = demand::none;
  for (auto each = waiting.begin(); each != waiting.end() && each->first <= target; ++each) {
    if (each->second.from == proposer::peer)
      continue;
    if (!is_batch(tail.find(each->first)->entry))
      return demand::store;
    out = demand::results;
  }
  return out;
}

replica_store::state::demand replica_store::state::demand_of_recipients(log_index target) {
  const bool runs_bots = core->role() == raft::role::leader;
  const bool has_readers = options.readers && !options.readers->empty();
  if (!runs_bots && !has_readers)
    return demand::none;
  auto out = demand::none;
  for (auto index = next(std::max(applied.index, offered)); index <= target; index = next(index))
    for (const auto& who : recipients_at(index)) {
      if (runs_bots && find_bot(env->read(), who))
        return demand::store;
      if (has_readers && options.readers->contains(who))
        out = demand::results;
    }
  return out;
}

replica_store::state::demand replica_store::state::demand_up_to(log_index target) {
  if (is_apply_requested || !has_plain_tail() || !is_small(target))
    return demand::store;
  return std::max(demand_of_proposers(target), demand_of_recipients(target));
}

bool replica_store::state::delays_apply(steady_ms now, log_index target) {
  const auto wanted = demand_up_to(target);
  const auto since = delayed_since.value_or(now);
  bool delays = false;
  if (txn) {
    const bool has_long_trials = value(offered) > value(applied.index) + repeated_in_trials_max;
    delays = wanted == demand::none && now < since + share_after_ms && !has_long_trials;
  } else if (now < since + apply_delay_ms) {
    delays = wanted == demand::none || (wanted == demand::results && run_trial(target));
  }
  delayed_since = delays ? std::optional{since} : std::nullopt;
  if (delays)
    promised = std::max(promised, target); // another node may have acknowledged them, so a request here ends the delay
  return delays;
}

} // namespace signet::storage
