#include "storage/replica/store.hpp"

#include "storage/replica/state.hpp"
#include "storage/compaction/rewriting.hpp"

#include <algorithm>

namespace signet::storage {

namespace {

using raft::entry_type;

/// Runs what throws storage_failure where the caller wants a result.
template <class F>
auto guarded(F&& f) -> decltype(f()) {
  try {
    return f();
  } catch (const storage_failure& failure) {
    return std::unexpected(failure.why());
  }
}

} // namespace

environment_options environment_options_of(const replica_options& from) {
  environment_options out;
  out.directory = from.directory;
  out.map_bytes = from.map_bytes;
  out.readers_max = from.readers_max;
  out.encrypted_by = from.encrypted_by;
  return out;
}

replica_store::replica_store(std::unique_ptr<state> s) : state_{std::move(s)} {}
replica_store::~replica_store() = default;

result<std::unique_ptr<replica_store>> replica_store::open(replica_options options, steady_ms now, wall_ms wall) {
  if (!present(options.directory))
    return fail(ec::not_found, options.directory.string() + " contains no store");
  auto env = environment::open(environment_options_of(options), all_tables());
  if (!env)
    return std::unexpected(env.error());
  forget_rewriting(options.directory);
  auto s = std::make_unique<state>();
  s->options = std::move(options);
  s->env = std::move(*env);
  auto started = guarded([&] { return s->start(now, wall); });
  if (!started)
    return std::unexpected(started.error());
  return std::unique_ptr<replica_store>(new replica_store(std::move(s)));
}

status replica_store::proposable(bytes_view entry, bool from_reserve, bool leading) {
  auto& s = *state_;
  if (s.queue.size() + s.waiting.size() >= s.options.in_flight_entries_max ||
      s.in_flight_bytes + entry.size() > s.options.in_flight_bytes_max)
    return fail(ec::overloaded, std::to_string(s.queue.size() + s.waiting.size()) + " entries in flight");
  if (auto has_room = s.may_propose(entry, from_reserve, leading); !has_room)
    return has_room;
  if (auto stamp = entry_time(entry); !stamp)
    return std::unexpected(stamp.error());
  return check_writable(entry, s.level);
}

result<proposal_ticket> replica_store::propose(bytes_view entry, bool from_reserve, proposer from) {
  auto& s = *state_;
  if (!s.core)
    return fail(ec::not_leader, "this node has not been added to the cluster yet");
  if (auto good = proposable(entry, from_reserve, true); !good)
    return std::unexpected(good.error());
  auto copy = to_bytes(entry);
  if (auto good = set_entry_time(copy, wall_ms{}); !good)
    return std::unexpected(good.error());
  auto ticket = proposal_ticket{++s.tickets};
  s.in_flight_bytes += copy.size();
  s.queue.push_back({ticket, std::move(copy), from});
  return ticket;
}

proposal_ticket replica_store::await(log_index index, term at) {
  auto& s = *state_;
  auto ticket = proposal_ticket{++s.tickets};
  if (index > s.applied.index) {
    s.waiting.emplace(index, state::waiting_proposal{ticket, at, 0});
    return ticket;
  }
  auto record = event_log::find(s.env->read(), index);
  if (record && record->term != at) {
    s.carried.answers.push_back({ticket, fail(ec::not_leader, "another entry was committed at its index")});
    return ticket;
  }
  auto known = std::find_if(s.recent.begin(), s.recent.end(), [&](const auto& each) { return each.index == index; });
  if (record && known != s.recent.end())
    s.carried.answers.push_back({ticket, *known});
  else
    s.carried.answers.push_back({ticket, fail(ec::unknown_outcome, "the entry was applied, but its result is no longer available")});
  return ticket;
}

void replica_store::remember_results(bool on) {
  state_->results_remembered = on;
  if (!on)
    state_->recent.clear();
}

void replica_store::receive(raft::incoming message, bool is_commit_notice) {
  if (state_->core)
    state_->inbox.push_back({std::move(message), is_commit_notice});
}

bool replica_store::has_only_plain_entries_left() const {
  const auto& s = *state_;
  return s.waiting.empty() && (s.applied.index == s.head.index || s.unapplied.is_plain_from(next(s.applied.index)));
}

bool replica_store::has_only_plain_entries_after(log_index index) const { return state_->unapplied.was_plain_after(index); }

turn_result replica_store::turn(steady_ms now, wall_ms wall, early_handler early) {
  auto& s = *state_;
  s.free_space.reset();
  auto out = std::exchange(s.carried, turn_result{});
  if (!s.core) {
    out.applied = s.applied.index;
    return out;
  }
  s.hand_early = std::move(early);
  s.do_maintenance(now);
  s.take_messages(now, out);
  if (s.core->next_timeout() <= now)
    s.absorb(s.core->timeout(now), out);
  s.take_proposals(now, wall, out);
  s.finish(now, out);
  s.hand_early = nullptr;
  out.more = work_queued();
  return out;
}

steady_ms replica_store::next_timeout() const {
  const auto& s = *state_;
  constexpr steady_ms never{UINT64_MAX};
  if (!s.core)
    return never;
  const auto maintenance = s.has_maintenance() ? s.maintenance_due.value_or(steady_ms{}) : never;
  return std::min({s.core->next_timeout(), maintenance, s.commit_due.value_or(never)});
}
bool replica_store::work_queued() const {
  return !state_->queue.empty() || !state_->inbox.empty() || !state_->carried.answers.empty() || (state_->core && state_->has_maintenance() && !state_->maintenance_due);
}
proven_batches& replica_store::proven() { return state_->proven; }
environment& replica_store::store() { return *state_->env; }
log_index replica_store::applied() const { return state_->applied.index; }
bool replica_store::joining() const { return !state_->core.has_value(); }
peer::store_id replica_store::name_of_store() const { return state_->store_name; }
std::uint32_t replica_store::level() const { return state_->level; }
const standing_orders& replica_store::orders() const { return state_->orders; }
std::uint32_t replica_store::level_in_log() const { return state_->level_in_log(); }
const raft::core& replica_store::consensus() const {
  if (!state_->core)
    state::stop(ec::internal, "a joining store takes no part in consensus");
  return *state_->core;
}

log_end replica_store::end_of_log() const {
  const auto& s = *state_;
  return {s.head.index, s.head.term, s.applied.index, s.applied_term, s.chain_at(s.env->read(), s.applied.index)};
}

std::optional<replica_store::record_in_log> replica_store::find_record(log_index index) const {
  const auto& head = state_->head;
  if (index > head.index)
    return std::nullopt;
  if (index == head.index && index != log_index{})
    return record_in_log{head.term, head.hash};
  auto from = state_->env->read();
  if (const auto* kept = state_->unapplied.find(index))
    return record_in_log{kept->entry.term, state_->chain_at(from, index)};
  auto found = event_log::find(from, index);
  if (!found)
    return std::nullopt;
  return record_in_log{found->term, state_->chain_at(from, index)};
}

std::optional<peer::log_slice> replica_store::read_slice(log_index from, std::size_t entries_max,
                                                        std::size_t bytes_max) const {
  const auto& s = *state_;
  if (from <= s.begins.standing.index || from > next(s.head.index))
    return std::nullopt;
  auto txn = s.env->read();
  peer::log_slice out;
  auto before = log_index{value(from) - 1};
  if (before != log_index{}) {
    auto record = event_log::find(txn, before);
    if (!record)
      return std::nullopt;
    out.prev_term = record->term;
    out.prev_chain = s.chain_at(txn, before);
  }
  if (entries_max == 0)
    return out;
  std::size_t size_bytes = 0;
  scan<table::log>(txn, encode_key(log_key{from}), [&](const log_key& key, const log_record& record) {
    if (key.index != log_index{value(from) + out.entries.size()})
      state::stop(ec::corrupt, "log record " + to_string(log_index{value(from) + out.entries.size()}) + " is missing");
    size_bytes += record.payload.size();
    if (!out.entries.empty() && size_bytes > bytes_max)
      return false;
    out.entries.push_back({record.term, static_cast<entry_type>(record.type), to_bytes(record.payload)});
    return out.entries.size() < entries_max;
  });
  return out;
}

std::optional<peer::checkpoint> replica_store::checkpoint_at(log_index index) const {
  const auto& hashes = state_->state_hashes;
  if (hashes.empty() || index < hashes.front().first || index > hashes.back().first || index == log_index{} ||
      index < state_->begins.standing.index)
    return std::nullopt;
  const auto& found = hashes[value(index) - value(hashes.front().first)];
  if (found.second.is_zero())  // not known here
    return std::nullopt;
  return peer::checkpoint{index, state_->chain_at(state_->env->read(), index), found.second};
}

peer::room replica_store::room() const { return state_->room(); }
void replica_store::note_majority(majority_free_space what) { state_->majority = std::move(what); }
void replica_store::ship_to(std::vector<raft::server_id> members) { state_->shipped_to = std::move(members); }
void replica_store::with_commits(std::function<void(write_txn&)> also) { state_->also_write = std::move(also); }

status replica_store::assign(raft::server_id self, steady_ms now, wall_ms wall) {
  auto& s = *state_;
  if (s.core)
    return fail(ec::already_exists, "this node is server " + to_string(s.identity.self) + " already");
  if (self == raft::server_id{})
    return fail(ec::malformed, "a server id is 1 or more");
  auto txn = s.env->write();
  put_identity(txn, {s.identity.cluster, self});
  // A crash before this commit: still joining, and the leader says it again. After it: a member with an empty log.
  txn.commit();
  s.options.consensus.self = self;
  return guarded([&] { return s.start(now, wall); });
}

status replica_store::assign(raft::server_id self, std::unique_ptr<environment>& arrived, steady_ms now, wall_ms wall) {
  auto& s = *state_;
  {
    auto txn = arrived->write();
    put_format(txn);
    put_identity(txn, {s.identity.cluster, self});
    put_store_id(txn, s.store_name);
    put_hard_state(txn, {event_log::find_head(txn).term, {}});  // its id is new, and has never voted
    txn.commit();
  }
  // A crash before the swap: still joining, and it has all pieces. After it: a member that has applied the snapshot.
  if (!s.env->adopt(arrived))
    return fail(ec::locked);
  s.options.consensus.self = self;
  s.carried.advanced = true;
  return guarded([&] { return s.start(now, wall); });
}

const snapshots& replica_store::base_snapshot() const { return state_->begins; }

void replica_store::compact() {
  if (!state_->compacted.runs)
    state_->compacted = {.runs = !joining()};
}

const compaction& replica_store::compacting() const { return state_->compacted; }

replica_status replica_store::picture() const {
  const auto& s = *state_;
  replica_status out;
  out.cluster = s.identity.cluster;
  out.self = s.identity.self;
  out.map_low = state_->only_map_is_low();
  out.disk_low = state_->disk_low(false);
  if (!s.core)
    return out;
  out.role = s.core->role();
  out.leader = s.core->leader();
  out.term = s.core->current_term();
  out.last = s.head.index;
  out.committed = s.core->commit_index();
  out.applied = s.applied.index;
  out.state_hash = s.applied.state_hash;
  out.in_flight_entries = s.queue.size() + s.waiting.size();
  out.in_flight_bytes = s.in_flight_bytes;
  return out;
}

status replica_store::change_members(const raft::configuration& next, steady_ms now) {
  SIGNET_FAILPOINT("conf_change_before");
  if (joining())
    return fail(ec::not_leader, "this node has not been added to the cluster yet");
  auto done = state_->step_between_turns(state_->core->change(next, now), now);
  SIGNET_FAILPOINT("conf_change_after");
  return done;
}
status replica_store::catch_up(raft::server_id learner, steady_ms now) {
  if (joining())
    return fail(ec::not_leader, "this node has not been added to the cluster yet");
  return state_->step_between_turns(state_->core->catch_up(learner, now), now);
}
status replica_store::hand_over(raft::server_id to, steady_ms now) {
  if (joining())
    return fail(ec::not_leader, "this node has not been added to the cluster yet");
  return state_->step_between_turns(state_->core->transfer(to, now), now);
}

} // namespace signet::storage
