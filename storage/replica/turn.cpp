// A turn of the replica: events into consensus, and what comes out of it into one transaction.

#include "storage/replica/state.hpp"
#include "messages/entries/entry_reader.hpp"

#include <algorithm>

namespace signet::storage {

using raft::entry_type;

namespace {

constexpr std::size_t unapplied_bytes_max = 4U << 20;
constexpr std::size_t messages_per_turn_max = 256;

event_log::new_record record_of(const raft::entry& e) {
  return {e.term, static_cast<std::uint8_t>(e.type), e.payload};
}

bool is_acceptance(const raft::outgoing& message) {
  const auto* result = std::get_if<raft::append_entries_result>(&message.body);
  return result != nullptr && result->rejected == log_index{};
}

} // namespace

write_txn& replica_store::state::writing() {
  if (late) {
    late->commit();
    late.reset();
  }
  if (!txn) {
    SIGNET_FAILPOINT("before_txn");
    txn.emplace(env->write());
  }
  return *txn;
}

void replica_store::state::absorb(result<raft::update> stepped, turn_result& out) {
  if (!stepped) {
    const auto& why = stepped.error();
    if (core->failed())
      stop(why.code, "consensus: " + why.context);
    out.refused_messages.push_back(why);
    return;
  }
  auto& update = *stepped;
  if (update.hard_state) {
    hard_state = *update.hard_state;
    put_hard_state(writing(), hard_state);
    hard_state_pending = true;
  }
  if (update.entries)
    append(std::move(*update.entries));
  if (update.install)
    out.far_behind = std::move(update.install);
  if (update.write != raft::write_number{})
    written = update.write;
  // A later step may replace the entries that this message carries: copy them now.
  for (auto& message : update.messages)
    stage(std::move(message));
  if (update.role_changed) {
    out.role_changed = true;
    if (core->role() != raft::role::leader)
      first_entries_sent = false;
    else
      SIGNET_FAILPOINT("on_become_leader");
  }
}

void replica_store::state::append(raft::update::append added) {
  if (added.first <= head.index)
    truncate(SIGNET_BUG("TRUNC_COMMITTED") ? std::min(added.first, core->commit_index()) : added.first);
  if (added.first != next(head.index))
    stop(ec::internal, "entries from " + to_string(added.first) + " behind index " + to_string(head.index));
  fresh_first = std::min(added.first, fresh_first.value_or(added.first));
  unwritten_first = unwritten_first.value_or(added.first);
  for (auto& e : added.entries) {
    const auto previous = std::exchange(head, event_log::extend(head, record_of(e))).hash;
    note_level(head.index, e.type, e.payload);
    unapplied.append(head.index, {std::move(e), previous});
  }
}

void replica_store::state::write_entries() {
  auto& to = writing();
  for (auto index = unwritten_first.value_or(next(head.index)); index <= head.index; index = next(index)) {
    const auto& [entry, previous] = *unapplied.find(index);
    event_log::write(to, index, previous, record_of(entry));
  }
  unwritten_first.reset();
}

void replica_store::state::truncate(log_index from) {
  write_entries();
  SIGNET_FAILPOINT("truncate_before");
  head = event_log::truncate(*txn, from);
  if (rises && rises->index >= from)
    rises.reset();
  unapplied.truncate(from);
  SIGNET_FAILPOINT("truncate_after");
}

void replica_store::state::note_level(log_index index, entry_type type, bytes_view payload) {
  if (type != entry_type::command || entry_kind_number(payload) != static_cast<std::uint16_t>(entry_kind::level_raised))
    return;
  const aligned_bytes copy{payload};
  if (const auto content = read_entry(copy.view()))
    if (const auto* raised = std::get_if<level_content>(&content->what))
      rises = level_ahead{index, raised->level};
}

void replica_store::state::take_messages(steady_ms now, turn_result& out) {
  for (std::size_t i = 0; i < messages_per_turn_max && !inbox.empty(); ++i) {
    auto [message, is_commit_notice] = std::move(inbox.front());
    inbox.pop_front();
#ifdef SIGNET_TEST_HOOKS
    if (SIGNET_BUG("SHIP_OVER_NEWER"))
      ship_over_newer(message);
#endif
    if (auto* range = std::get_if<raft::append_entries>(&message.body))
      keep_what_fits(*range);
    auto stepped = core->receive(std::move(message), now);
    if (stepped && is_commit_notice)
      std::erase_if(stepped->messages, is_acceptance);
    absorb(std::move(stepped), out);
  }
}

#ifdef SIGNET_TEST_HOOKS
void replica_store::state::ship_over_newer(const raft::incoming& message) {
  const auto* range = std::get_if<raft::append_entries>(&message.body);
  if (range == nullptr || range->entries.empty() || range->term < core->current_term() ||
      range->prev_index < applied.index || value(range->prev_index) + range->entries.size() >= value(head.index))
    return;
  append({next(range->prev_index), range->entries});
}
#endif

void replica_store::state::take_proposals(steady_ms now, wall_ms wall, turn_result& out) {
  std::vector<queued_proposal> taken;
  std::vector<bytes> commands;
  if (core->role() == raft::role::leader && !first_entries_sent) {
    first_entries_sent = true;
    if (unwritten_first)
      write_entries();  // first_entries() reads the log
    for (auto& entry : first_entries())
      commands.push_back(stamped(std::move(entry), wall));
  }
  auto ours = commands.size();  // what nobody waits for
  std::size_t size_bytes = 0;
  while (!queue.empty() && taken.size() < options.turn_entries_max && size_bytes < options.turn_bytes_max) {
    auto proposal = std::move(queue.front());
    queue.pop_front();
    size_bytes += proposal.entry.size();
    commands.push_back(stamped(std::move(proposal.entry), wall));
    proposal.entry.resize(0);
    taken.push_back(std::move(proposal));
  }
  if (commands.empty())
    return;
  std::vector<std::size_t> sizes;
  for (const auto& command : commands)
    sizes.push_back(command.size());
  auto stepped = core->submit(std::move(commands), now);
  if (!stepped && !core->failed()) {
    first_entries_sent = false;
    for (std::size_t i = 0; i < taken.size(); ++i)
      answer(taken[i].ticket, sizes[ours + i], fail(ec::not_leader, stepped.error().context));
    return;
  }
  auto first = stepped ? stepped->entries->first : log_index{};
  for (std::size_t i = 0; stepped && i < taken.size(); ++i) {
    auto index = log_index{value(first) + ours + i};
    waiting.emplace(index, waiting_proposal{taken[i].ticket, core->current_term(), sizes[ours + i]});
    out.appended.push_back({taken[i].ticket, index, core->current_term()});
    if (taken[i].from == proposer::peer)
      early_places.push_back(out.appended.back());
  }
  absorb(std::move(stepped), out);
}

bytes replica_store::state::stamped(bytes entry, wall_ms wall) {
  if (auto good = set_entry_time(entry, wall); !good)
    stop(ec::internal, "an entry that was checked when it was proposed: " + good.error().context);
  return entry;
}

void replica_store::state::finish(steady_ms now, turn_result& out) {
  const auto limit = apply_limit();
  for (;;) {
    const auto target = std::min(limit, apply_target());
    const bool must_flush = txn || fresh_first;
    if (!must_flush && applied.index >= target)
      break;
    if (!must_flush)
      publish_effects(target, out);
    else if (answers_before_flush(target))
      publish_effects(std::min(target, log_index{value(*fresh_first) - 1}), out);
    else
      flush(target, now, out);
    if (!fresh_first && value(applied.index) - value(snapshot_at) >= options.snapshot_every_entries &&
        !core->installing()) {
      // Nothing is written for it: the applied state IS the snapshot, and open() begins from the one that it finds.
      snapshot_at = applied.index;
      SIGNET_FAILPOINT("snapshot_taken");
      absorb(core->snapshot_taken(applied.index, applied_term, now), out);
    }
  }
  if (!late) {
    commit_if_due(now, out);
    open_tail(now, out);
  }
  hand_out(out);
}

/// The proposer of a committed entry should not wait for the flush of later entries.
bool replica_store::state::answers_before_flush(log_index target) const {
  return env->has_tail() && !txn && !waiting.empty() && waiting.begin()->first <= target &&
         waiting.begin()->first < *fresh_first;
}

/// A crash before the next flush loses these effects. Their entries are durable, and are applied again.
void replica_store::state::publish_effects(log_index target, turn_result& out) {
  hand_out_early();
  const auto before = applied.index;
  apply_up_to(writing(), target);
  end_transaction(before, false, out);
}

void replica_store::state::flush(log_index target, steady_ms now, turn_result& out) {
  // What waits for no term or vote leaves while this node works: the leader counts itself only when it is done.
  const bool sends_early = hand_early && !hard_state_pending && !staged_messages.empty();
  hand_out_early();
  write_entries();
  if (fresh_first)
    SIGNET_FAILPOINT("after_entries_before_apply");
  const auto before = applied.index;
  // Otherwise the effects can follow without a flush, once the leader has been told.
  if (core->sole_voter() || !env->has_tail())
    apply_up_to(*txn, target);
  if (sends_early)
    SIGNET_FAILPOINT("after_send_before_commit");
  if (hard_state_pending)
    SIGNET_FAILPOINT("vote_before_commit");
  // A crash before the flush: nothing of this transaction has happened, and what peers were sent claims nothing of it.
  // Clients send their unanswered proposals again.
  end_transaction(before, true, out);
  // A crash after it: log, term, vote, effects and applied index stand together. Who was not answered asks again
  // and gets the same answer, because apply knows the entry. Peers ask again or are asked again by Raft.
  if (std::exchange(hard_state_pending, false))
    SIGNET_FAILPOINT("vote_after_commit");
  fresh_first.reset();
  if (written != raft::write_number{})
    absorb(core->persisted(std::exchange(written, {}), now), out);
  if (!staged_messages.empty())
    SIGNET_FAILPOINT("after_commit_before_send");
}

void replica_store::state::end_transaction(log_index applied_before, bool must_sync, turn_result& out) {
  if (also_write)
    also_write(*txn);
  const bool commits = std::exchange(must_commit, false);
  const bool is_flushed = must_sync || commits || !env->has_tail();
  SIGNET_FAILPOINT("txn_before_commit");
  if (SIGNET_BUG("ACK_EARLY") || (SIGNET_BUG("ELECT_UNPERSISTED") && applied.index == applied_before))
    late.emplace(std::move(*txn));
  else if (commits && has_space_to_commit())
    txn->commit();
  else if (is_flushed && !SIGNET_BUG("PUBLISH_UNSYNCED"))
    txn->sync();
  else
    txn->publish();
  SIGNET_FAILPOINT("txn_after_commit");
  txn.reset();
  out.commits += is_flushed ? 1 : 0;
  if (!staged_answers.empty())
    SIGNET_FAILPOINT("after_commit_before_ack");
  unapplied.trim(applied.index, unwritten_first.value_or(next(head.index)), unapplied_bytes_max);
  if (applied.index == applied_before)
    return;
  out.advanced = true;
  applied = late ? read_applied(*late) : read_applied(env->read());
}

void replica_store::state::hand_out_early() {
  if (hand_early && !hard_state_pending)
    hand_early({std::exchange(staged_messages, {}), std::exchange(staged_answers, {}), std::exchange(early_places, {}),
                applied.index});
}

void replica_store::state::hand_out(turn_result& out) {
  for (auto& each : staged_answers)
    out.answers.push_back(std::move(each));
  for (auto& each : staged_messages)
    out.messages.push_back(std::move(each));
  early_places.clear();
  staged_answers.clear();
  staged_messages.clear();
  out.applied = applied.index;
}

status replica_store::state::step_between_turns(result<raft::update> stepped, steady_ms now) {
  if (!stepped && !core->failed())
    return std::unexpected(stepped.error());
  absorb(std::move(stepped), carried);
  free_space.reset();  // the last turn has written since it measured
  finish(now, carried);
  return {};
}

} // namespace signet::storage
