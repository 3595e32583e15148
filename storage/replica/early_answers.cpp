// Answers that do not wait for the commit of their effects: see docs/decisions/0036-acknowledge-after-one-commit.md.

#include "messages/entries/entry_reader.hpp"
#include "storage/replica/state.hpp"

namespace signet::storage {

namespace {

/// A trial repeats the work of apply. Above these amounts that costs more than the commit that it saves.
constexpr std::uint64_t trial_entries_max = 16;
constexpr std::size_t trial_bytes_max = 8U << 10;

/// Applying these kinds changes only rows, and nothing that the replica keeps in memory or that a leader decides on.
bool is_plain_traffic(const log_record& record) {
  if (record.type != static_cast<std::uint8_t>(raft::entry_type::command))
    return false;
  const auto kind = static_cast<entry_kind>(entry_kind_number(record.payload).value_or(0));
  return kind == entry_kind::batch_accepted || kind == entry_kind::cursors_advanced ||
         kind == entry_kind::tree_head_signed;
}

} // namespace

bool replica_store::state::may_answer_early(log_index index, const entry_result& outcome) const {
  const bool is_durable_here = fresh.empty() || index < fresh_first;
  return options.early_answers && !core->sole_voter() && is_durable_here &&
         outcome.kind == entry_kind::batch_accepted && outcome.all_good();
}

void replica_store::state::answer_early(log_index index, const waiting_proposal& proposal,
                                        const entry_result& outcome) {
  in_flight_bytes -= proposal.size_bytes;
  promised = std::max(promised, index);
  early_answers.push_back({proposal.ticket, outcome});
}

bool replica_store::state::may_be_delayed(log_index target) const {
  if (!options.early_answers || core->sole_voter() || late || value(target) - value(applied.index) > trial_entries_max)
    return false;
  const auto from = env->read();
  std::size_t size_bytes = 0;
  for (auto index = next(applied.index); index <= target; index = next(index)) {
    const auto record = event_log::find(from, index);
    if (!record || !is_plain_traffic(*record))
      return false;
    size_bytes += record->payload.size();
    if (size_bytes > trial_bytes_max)
      return false;
  }
  return true;
}

bool replica_store::state::delays_apply(steady_ms now, log_index target) {
  if (!may_be_delayed(target)) {
    delay.cancel();
    return false;
  }
  if (!delay.should_wait(now))
    return false;
  if (answer_by_trial(target))
    return true;
  delay.cancel();
  return false;
}

/// Apply is deterministic, so a transaction that is then aborted gives the same results as the one that is committed.
bool replica_store::state::answer_by_trial(log_index target) {
  if (waiting.empty() || waiting.begin()->first > target)
    return true;
  hand_out_early(); // followers should not wait for this work
  auto trial = env->write();
  for (auto index = next(applied.index); !waiting.empty() && waiting.begin()->first <= target; index = next(index)) {
    const auto record = event_log::find(trial, index).value();
    const auto payload = to_bytes(record.payload);
    const auto verified = proven.take(batch_in_entry(payload));
    const auto outcome = apply.apply(trial, index, payload, verified.get());
    if (verified)
      proven.keep(verified);
    for (auto each = waiting.begin(); each != waiting.end() && each->first == index; each = waiting.erase(each)) {
      if (each->second.term != record.term || !may_answer_early(index, outcome))
        return false;
      answer_early(index, each->second, outcome);
    }
  }
  return true;
}

} // namespace signet::storage
