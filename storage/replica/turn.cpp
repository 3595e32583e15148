// A turn of the replica: events into consensus, and what comes out of it into one transaction.

#include "storage/replica/state.hpp"
#include "messages/entries/entry_reader.hpp"

#include <algorithm>

namespace signet::storage {

using raft::entry_type;

namespace {

constexpr std::size_t tail_bytes_max = 4U << 20;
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
  auto& to = writing();
  if (added.first <= head.index)
    truncate(to, SIGNET_BUG("TRUNC_COMMITTED") ? std::min(added.first, core->commit_index()) : added.first);
  if (added.first != next(head.index))
    stop(ec::internal, "entries from " + to_string(added.first) + " behind index " + to_string(head.index));
  fresh_first = std::min(added.first, fresh_first.value_or(added.first));
  for (auto& e : added.entries) {
    head = event_log::append(to, head, record_of(e));
    note_level(head.index, e.type, e.payload);
    tail.append(head.index, std::move(e));
  }
}

void replica_store::state::truncate(write_txn& to, log_index from) {
  SIGNET_FAILPOINT("truncate_before");
  head = event_log::truncate(to, from);
  if (rises && rises->index >= from)
    rises.reset();
  tail.truncate(from);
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

/// With the commit of this turn. A crash before it: they are still listed, and are overwritten again.
void replica_store::state::destroy_ended_keys(steady_ms now) {
  constexpr std::uint64_t look_every_ms = 1'000;
  if (value(now) < value(keys_looked_at) + look_every_ms)
    return;
  keys_looked_at = now;
  if (env->has_ended_keys(true) && !disk_low(true))
    env->destroy_ended_keys(writing());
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
  truncate(writing(), next(range->prev_index));
  for (const auto& e : range->entries) {
    head = event_log::append(writing(), head, record_of(e));
    tail.append(head.index, e);
  }
}
#endif

void replica_store::state::take_proposals(steady_ms now, wall_ms wall, turn_result& out) {
  std::vector<queued_proposal> taken;
  std::vector<bytes> commands;
  if (core->role() == raft::role::leader && !first_entries_sent) {
    first_entries_sent = true;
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
    waiting.emplace(index, waiting_proposal{taken[i].ticket, core->current_term(), sizes[ours + i], taken[i].from});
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
    // Readers wait for what was promised, so it is applied even if the disk has filled up since.
    auto target = std::min(std::max(limit, promised), apply_target());
    if (applied.index >= target)
      delayed_since.reset();
    else if (delays_apply(now, target))
      target = applied.index;
    if (!txn && applied.index >= target)
      break;
    // What waits for no term or vote leaves while this node works: the leader counts itself only when it is done.
    const bool sends_early = !hard_state_pending && !staged_messages.empty();
    hand_out_early();
    auto& to = writing();
    auto stored = applied.index;
    if (fresh_first)
      SIGNET_FAILPOINT("after_entries_before_apply");
    apply_up_to(to, target);
    if (also_write)
      also_write(to);
    if (hand_early && sends_early)
      SIGNET_FAILPOINT("after_send_before_commit");
    if (hard_state_pending)
      SIGNET_FAILPOINT("vote_before_commit");
    SIGNET_FAILPOINT("txn_before_commit");
    // A crash before this commit: nothing of this turn has happened, and what peers were sent claims nothing of it.
    // Entries that were answered early are committed, and are applied again after the restart.
    // Clients send their unanswered proposals again.
    if (SIGNET_BUG("ACK_EARLY") || (SIGNET_BUG("ELECT_UNPERSISTED") && applied.index == stored))
      late.emplace(std::move(*txn));
    else
      txn->commit();
    // A crash after it: log, term, vote, effects and applied index stand together. Who was not answered asks again
    // and gets the same answer, because apply knows the entry. Peers ask again or are asked again by Raft.
    SIGNET_FAILPOINT("txn_after_commit");
    if (hard_state_pending)
      SIGNET_FAILPOINT("vote_after_commit");
    ++out.commits;
    txn.reset();
    hard_state_pending = false;
    fresh_first.reset();
    tail.trim(applied.index, tail_bytes_max);
    if (applied.index != stored) {
      out.advanced = true;
      applied = late ? read_applied(*late) : read_applied(env->read());
    }
    if (written != raft::write_number{})
      absorb(core->persisted(std::exchange(written, {}), now), out);
    if (value(applied.index) - value(snapshot_at) >= options.snapshot_every_entries && !core->installing()) {
      // Nothing is written for it: the applied state IS the snapshot, and open() begins from it.
      snapshot_at = applied.index;
      SIGNET_FAILPOINT("snapshot_taken");
      absorb(core->snapshot_taken(applied.index, applied_term, now), out);
    }
  }
  is_apply_requested = false;
  if ((SIGNET_BUG("ACK_UNCOMMITTED") || SIGNET_BUG("DELIVER_UNCOMMITTED")) && has_plain_tail() && is_small(head.index))
    (void)run_trial(head.index);
  hand_out(out);
}

void replica_store::state::hand_out_early() {
  if (hand_early && !hard_state_pending)
    hand_early({std::exchange(staged_messages, {}), std::exchange(early_answers, {}), std::exchange(early_places, {})});
}

void replica_store::state::hand_out(turn_result& out) {
  for (auto& each : std::exchange(early_answers, {}))
    out.answers.push_back(std::move(each));
  if (!staged_messages.empty())
    SIGNET_FAILPOINT("after_commit_before_send");
  if (!staged_answers.empty())
    SIGNET_FAILPOINT("after_commit_before_ack");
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
    return tl::make_unexpected(stepped.error());
  absorb(std::move(stepped), carried);
  free_space.reset();  // the last turn has written since it measured
  finish(now, carried);
  return {};
}

} // namespace signet::storage
