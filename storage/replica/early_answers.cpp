// Answers and deliveries that do not wait for the commit of their effects: see decisions 0036 and 0047.

#include "messages/entries/entry_reader.hpp"
#include "storage/replica/state.hpp"
#include "storage/views/read.hpp"

namespace signet::storage {

bool replica_store::state::may_answer_early(log_index index, const entry_result& outcome) const {
  return options.early_answers && !core->sole_voter() && is_durable_here(index) &&
         outcome.kind == entry_kind::batch_accepted && outcome.all_good();
}

void replica_store::state::answer_early(log_index index, const waiting_proposal& proposal,
                                        const entry_result& outcome) {
  in_flight_bytes -= proposal.size_bytes;
  promised = std::max(promised, index);
  early_answers.push_back({proposal.ticket, outcome});
}

bool replica_store::state::may_offer(log_index target) {
  return options.readers && target > applied.index && is_durable_here(target) && has_plain_tail() && is_small(target);
}

void replica_store::state::note_inboxes(const read_txn& before, log_index index, new_positions& out) {
  if (!options.readers || index <= offered)
    return;
  for (const auto& who : recipients_at(index))
    if (!out.contains(who) && options.readers->contains(who))
      out.emplace(who, next(read_inbox_head(before, who)));
}

void replica_store::state::offer(const read_txn& effects, log_index index, const new_positions& positions) {
  offered = std::max(offered, index);
  for (const auto& [who, first] : positions) {
    promised = std::max(promised, index);
    options.readers->offer(effects, index, who, first);
    SIGNET_FAILPOINT("after_delivery_before_apply");
  }
}

/// Apply is deterministic, so a transaction that is then aborted gives the same results as the one that is committed.
bool replica_store::state::run_trial(log_index target) {
  hand_out_early(); // followers should not wait for this work
  auto trial = env->write();
  new_positions positions;
  for (auto index = next(applied.index); index <= target; index = next(index)) {
    const auto& entry = tail.find(index)->entry;
    const bool is_committed = index <= core->commit_index();
    if (is_committed || SIGNET_BUG("DELIVER_UNCOMMITTED"))
      note_inboxes(trial, index, positions);
    const auto outcome = apply.apply(trial, index, entry.payload, proven.find(batch_in_entry(entry.payload)).get());
    if ((is_committed || SIGNET_BUG("ACK_UNCOMMITTED")) && !answer_from_trial(entry.term, outcome))
      return false;
  }
  hand_out_early();
  offer(trial, target, positions);
  return true;
}

bool replica_store::state::answer_from_trial(signet::term of_entry, const entry_result& outcome) {
  for (auto [each, end] = waiting.equal_range(outcome.index); each != end;) {
    if (each->second.from == proposer::peer) {
      ++each;
      continue;
    }
    if (each->second.term != of_entry || !may_answer_early(outcome.index, outcome))
      return false;
    answer_early(outcome.index, each->second, outcome);
    each = waiting.erase(each);
  }
  return true;
}

} // namespace signet::storage
