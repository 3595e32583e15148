// The effects of committed entries, and the answers to whoever proposed them.

#include "messages/entries/entry_reader.hpp"
#include "storage/replica/state.hpp"

#include <algorithm>

namespace signet::storage {

using raft::entry_type;

namespace {

/// How much one transaction applies of what was durable before: a long replay must not become one huge transaction.
constexpr std::uint64_t replayed_per_transaction_max = 4'096;
constexpr std::size_t results_remembered_max = 4'096;
constexpr std::size_t state_hashes_remembered_max = 16'384;

/// Other effects are committed before anybody sees them. They are rare, and they change the store's format, remove
/// files, start the destruction of keys, or are reported to other nodes as done.
bool is_everyday_entry(entry_kind kind) {
  switch (kind) {
    case entry_kind::batch_accepted:
    case entry_kind::bot_committed:
    case entry_kind::cursors_advanced:
    case entry_kind::tree_head_signed:
    case entry_kind::gateway_updated:
    case entry_kind::session_opened:
    case entry_kind::sessions_opened:
    case entry_kind::session_renewed:
    case entry_kind::sessions_closed:
    case entry_kind::inbox_taken:
    case entry_kind::security_events:
    case entry_kind::account_saved: return true;
    default: return false;
  }
}

} // namespace

log_index replica_store::state::apply_target() const {
  if (core->role() == raft::role::leader && (core->sole_voter() || (SIGNET_BUG("ACK_UNCOMMITTED") && !fresh_first)))
    return head.index;
  return std::min(core->commit_index(), head.index);
}

void replica_store::state::apply_up_to(write_txn& to, log_index target) {
  for (std::uint64_t i = 0; i < replayed_per_transaction_max && applied.index < target; ++i)
    apply_next(to);
}

void replica_store::state::apply_next(write_txn& to) {
  SIGNET_FAILPOINT("before_apply");
  to.forget_rows();
  auto index = next(applied.index);
  raft::entry copied;
  const raft::entry* e = nullptr;
  if (const auto* kept = unapplied.find(index)) {
    e = &kept->entry;
  } else {
    // Applying writes, and a write may move what the map shows.
    copied = entry_at(to, index);
    e = &copied;
  }
  entry_result outcome;
  if (e->type == entry_type::command) {
    const auto verified = proven.size() > 0 ? proven.take(batch_in_entry(e->payload)) : nullptr;
    outcome = apply.apply(to, index, e->payload, verified.get());
    founded = founded || (outcome.kind == entry_kind::founded && outcome.code == ec::ok);
    if (outcome.kind == entry_kind::forgetting)
      follow_snapshot(to);
    if (outcome.kind == entry_kind::member_ordered)
      orders = read_member_orders(to);
    if (outcome.kind == entry_kind::level_raised && outcome.code == ec::ok) {
      level = find_level(to);
      if (rises && rises->index <= index)
        rises.reset();
      put_format(to);  // from this commit on no older program opens the store
    }
  } else {
    apply.pass(to, index);
    if (e->type == entry_type::change)
      put_members(to, index, e->payload);
  }
  must_commit = must_commit || !is_everyday_entry(outcome.kind);
  applied.index = index;
  const bool begins_term = std::exchange(applied_term, e->term) < e->term;
  state_hashes.emplace_back(index, apply.state_hash());
  if (state_hashes.size() > state_hashes_remembered_max)
    state_hashes.pop_front();
  auto [first, last] = waiting.equal_range(index);
  for (auto each = first; each != last; ++each) {
    const auto& proposal = each->second;
    if (proposal.term != e->term && !SIGNET_BUG("ANSWER_BY_INDEX"))
      answer(proposal.ticket, proposal.size_bytes, fail(ec::not_leader, "another entry was committed at its index"));
    else
      answer(proposal.ticket, proposal.size_bytes, outcome);
  }
  waiting.erase(first, last);
  // No entry of an earlier term can follow this one, so its proposer need not wait until the log reaches its index.
  if (begins_term && !SIGNET_BUG("ANSWER_BY_INDEX"))
    std::erase_if(waiting, [&](const auto& each) {
      const auto& proposal = each.second;
      if (proposal.term < applied_term)
        answer(proposal.ticket, proposal.size_bytes, fail(ec::not_leader, "a later term has begun before its index"));
      return proposal.term < applied_term;
    });
  SIGNET_FAILPOINT("after_apply");
  if (results_remembered) {
    outcome.index = index;
    recent.push_back(std::move(outcome));
    if (recent.size() > results_remembered_max)
      recent.pop_front();
  }
}

void replica_store::state::answer(proposal_ticket ticket, std::size_t size_bytes, result<entry_result> outcome) {
  in_flight_bytes -= size_bytes;
  staged_answers.push_back({ticket, std::move(outcome)});
}

} // namespace signet::storage
