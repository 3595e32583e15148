#include "storage/cluster/replicator.hpp"

#include "storage/cluster/state.hpp"

#include <algorithm>

namespace signet::storage {

replicator::state::state(replicator_options from, std::unique_ptr<replica_store> opened)
    : options{std::move(from)}, store{std::move(opened)}, desk{options.proposals, options.first_forward},
      changes{options.changes}, memory{store->store().read()}, watch{options.node} {
  store->with_commits([this](write_txn& to) { memory.write(to); });
  if (!store->joining())
    known.follow(store->consensus().members_index(), store->consensus().members());
}

// ---- what it knows ---------------------------------------------------------------------------------------------------

std::optional<std::string> replicator::state::leader_name() const {
  if (store->joining() || removed_in || store->consensus().leader() == raft::server_id{})
    return std::nullopt;
  // Only a voter starts an election, so the Raft core of a standby never forgets a leader that is gone.
  const auto& core = store->consensus();
  const auto is_own_vote = [id = self()](const auto& each) { return each.id == id && each.role == raft::member_role::voter; };
  if (!leads() && leader_heard + 2ULL * options.store.consensus.election_timeout_ms < turned && std::ranges::none_of(core.members(), is_own_vote))
    return std::nullopt;
  return known.name_of(core.leader());
}

proposal_desk::destination replicator::state::destination() const {
  using kind = proposal_desk::destination::kind;
  if (store->joining())
    return {};
  auto term = store->consensus().current_term();
  if (leads())
    return {kind::own_log, {}, term};
  auto leader = leader_name();
  if (!leader || !known.linked(*leader))
    return {};
  return {kind::other, *leader, term};
}

// ---- frames out ------------------------------------------------------------------------------------------------------

void replicator::state::send(replicator_turn& out, const std::string& node, raft::server_id to, peer::body what) const {
  if (known.linked(node))
    out.frames.push_back({node, {self(), to, store->joining() ? term{} : store->consensus().current_term(), std::move(what)}});
}

std::vector<outgoing_frame> replicator::state::frames_of(std::vector<outgoing_message> messages) {
  std::vector<outgoing_frame> out;
  for (auto& message : messages) {
    auto node = known.name_of(message.to);
    if (!node || !known.linked(*node))
      continue;
    if (const auto* install = std::get_if<raft::install_snapshot>(&message.body)) {
      want_shipment(*node, message.to, install->snapshot.index);  // the state does not travel: the log does
      continue;
    }
    if (const auto* append = std::get_if<raft::append_entries>(&message.body)) {
      if (!may_get_log(*node))
        continue;
      auto end = log_index{value(append->prev_index) + append->entries.size()};
      auto& told = known[*node].commit_told;
      told = std::max(told, std::min(append->leader_commit, end));
    }
    const bool commit_can_wait = std::holds_alternative<raft::append_entries_result>(message.body) &&
                                 desk.entries() == 0 && !options.has_clients() && store->has_only_plain_entries_left();
    out.push_back({std::move(*node), {self(), message.to, store->consensus().current_term(),
                                      peer::consensus{std::move(message.body), message.prev_chain, false, commit_can_wait}}});
  }
  return out;
}

peer::position replicator::state::own_position() const {
  peer::position out;
  out.store = store->name_of_store();
  out.process = options.process;
  out.joining = store->joining();
  out.reads = options.reads;
  out.arrived_bytes = arriving && arriving->rows ? arriving->rows->progress().size_bytes : 0;
  if (out.joining)
    return out;
  auto end = store->end_of_log();
  out.last = end.last;
  out.last_term = end.last_term;
  out.applied = end.applied;
  out.applied_term = end.applied_term;
  out.applied_chain = end.applied_chain;
  return out;
}

/// A follower learns with the next message what is committed. If nothing else goes to it, a client there would wait for
/// the next heartbeat. If nobody waits there, the next entries may carry the news instead.
void replicator::state::nudge(replicator_turn& out) {
  next_notice = steady_ms{UINT64_MAX};
  if (!leads())
    return;
  const auto& core = store->consensus();
  for (const auto& member : core.members()) {
    if (member.id == core.leader() || !known.linked(member.address) || !may_get_log(member.address))
      continue;
    auto match = core.match_index(member.id);
    auto committed = std::min(core.commit_index(), match);
    auto& peer = known[member.address];
    const auto due = std::exchange(peer.notice_due, std::nullopt).value_or(turned + commit_notice_delay_ms);
    if (committed <= peer.commit_told)
      continue;
    if (peer.commit_can_wait && turned < due) {
      peer.notice_due = due;
      next_notice = std::min(next_notice, due);
      continue;
    }
    auto record = store->find_record(match);
    if (!record)
      continue;
    peer.commit_told = committed;
    raft::append_entries empty;
    empty.term = core.current_term();
    empty.prev_index = match;
    empty.prev_term = record->term;
    empty.leader_commit = core.commit_index();
    send(out, member.address, member.id, peer::consensus{std::move(empty), record->chain, true});
  }
}

// ---- proposals -------------------------------------------------------------------------------------------------------

void replicator::state::dispatch(steady_ms now, replicator_turn& out) {
  auto to = destination();
  auto work = desk.dispatch(to, now);
  for (auto& each : work.local) {
    auto ticket = store->propose(*each.what.entry, each.what.from_reserve);
    if (ticket)
      desk.proposed(each.ticket, *ticket);
    else
      desk.refused(each.ticket, ticket.error(), now);
  }
  peer::proposals batch;
  std::size_t size_bytes = 0;
  for (auto& each : work.forwarded) {
    if (!batch.list.empty() &&
        (size_bytes + each.entry.size() > peer::payload_bytes_max || batch.list.size() == peer::items_max)) {
      send(out, to.node, {}, std::exchange(batch, {}));
      size_bytes = 0;
    }
    size_bytes += each.entry.size();
    batch.list.push_back(std::move(each));
  }
  if (!batch.list.empty())
    send(out, to.node, {}, std::move(batch));
  // What apply says may be needed before we know that it is the answer to one of ours.
  store->remember_results(desk.anything_sent());
}

/// Answers of the store to whoever they belong to: clients of this node, or other nodes, which only need to know where.
void replicator::state::tell_proposers(turn_result& done, steady_ms now, replicator_turn& out) {
  const auto is_level = [this](const auto& each) { return each.ticket == level_ticket; };
  if (level_proposed != 0 && (std::ranges::any_of(done.appended, is_level) || std::ranges::any_of(done.answers, is_level)))
    level_proposed = 0;
  const auto is_snapshot = [this](const auto& each) { return each.ticket == snapshot_ticket; };
  if (std::ranges::any_of(done.answers, is_snapshot))  // refused, if the cut still waits
    settled_cut = {};
  if (value(settled_cut) == 0 || std::ranges::any_of(done.appended, is_snapshot))
    snapshot_ticket.reset();
  pass_on(done.appended, std::move(done.answers), now, out);
}

void replicator::state::pass_on(const std::vector<appended_proposal>& places, std::vector<proposal_answer> answers, steady_ms now,
                                replicator_turn& out) {
  std::map<std::string, peer::proposals_answered> told;
  for (const auto& each : places)
    if (auto found = foreigners.find(static_cast<std::uint64_t>(each.ticket)); found != foreigners.end()) {
      told[found->second.node].list.push_back({found->second.ticket, ec::ok, each.index, each.term});
      foreigners.erase(found);
    }
  for (auto& each : answers) {
    if (desk.store_answered(each.ticket, std::move(each.outcome), now))
      continue;
    auto found = foreigners.find(static_cast<std::uint64_t>(each.ticket));
    if (found == foreigners.end())
      continue;  // appended, and told so; or its node has gone
    auto code = each.outcome ? ec::internal : each.outcome.error().code;
    told[found->second.node].list.push_back({found->second.ticket, code, {}, {}});
    foreigners.erase(found);
  }
  for (auto& [node, what] : told)
    for (std::size_t from = 0; from < what.list.size(); from += peer::items_max) {
      auto first = what.list.begin() + static_cast<std::ptrdiff_t>(from);
      auto last = what.list.begin() + static_cast<std::ptrdiff_t>(std::min(from + peer::items_max, what.list.size()));
      send(out, node, {}, peer::proposals_answered{{first, last}});
    }
}

// ---- the class -------------------------------------------------------------------------------------------------------

replicator::replicator(std::unique_ptr<state> s) : state_{std::move(s)} {}
replicator::~replicator() = default;

result<std::unique_ptr<replicator>> replicator::open(replicator_options options, steady_ms now, wall_ms wall) {
  // An announcement only asks for a shipment, and is lost with its link: saying it again soon costs nothing.
  options.store.consensus.install_snapshot_timeout_ms = 1'000;
  options.store.first_entries.level_min = std::min(level_served_min, options.reads);
  options.store.first_entries.founding_level = options.reads;
  auto opened = replica_store::open(options.store, now, wall);
  if (!opened)
    return std::unexpected(opened.error());
  const auto& store = **opened;
  if (store.level() > options.reads)
    return fail(ec::wrong_format, options.store.directory.string() + " was written by a newer version of signet");
  if (!store.joining())
    for (const auto& member : store.consensus().members())
      if (member.id == store.picture().self && member.address != options.node)
        return fail(ec::configuration, options.store.directory.string() + " belongs to node " + member.address +
                                         ", not " + options.node + "; start it with --name " + member.address +
                                         ", or set nodes." + options.node + ".data to the directory of node " + options.node);
  return std::unique_ptr<replicator>(new replicator(std::make_unique<state>(std::move(options), std::move(*opened))));
}

result<proposal_ticket> replicator::propose(proposal what, steady_ms now, std::shared_ptr<const verified_batch> verified) {
  auto& s = *state_;
  if (s.store->joining())
    return fail(ec::not_leader, "this node has not been added to the cluster yet");
  if (auto good = s.store->proposable(*what.entry, what.from_reserve, s.leads()); !good)
    return std::unexpected(good.error());
  if (verified)
    s.store->proven().keep(std::move(verified));
  return s.desk.take(std::move(what), now);
}

void replicator::receive(const std::string& from, peer::frame what) {
  state_->inbox.push_back({from, std::move(what)});
}

void replicator::link_up(const std::string& node, steady_ms now) {
  auto& s = *state_;
  link_down(node, now);
  s.known[node].linked = true;
  s.outbox.emplace_back(node, s.own_position());
  s.outbox.emplace_back(node, peer::position_asked{});
}

void replicator::link_down(const std::string& node, steady_ms now) {
  state_->forget_link(node, now);
}

void replicator::state::forget_link(const std::string& node, steady_ms now) {
  auto& peer = known[node];
  peer.linked = false;
  peer.reads = 0;
  peer.vitals.reset();
  peer.position.reset();
  peer.quarantined = false;
  peer.told_removed = {};
  memory.link_lost(node);
  shipments.erase(node);
  peer.commit_told = {};
  desk.link_lost(node, now);
  std::erase_if(foreigners, [&](const auto& each) { return each.second.node == node; });
  std::erase_if(outbox, [&](const auto& each) { return each.first == node; });
}

bool replicator::send(const std::string& to, peer::body what) {
  if (!state_->known.linked(to))
    return false;
  state_->outbox.emplace_back(to, std::move(what));
  return true;
}

replicator_turn replicator::turn(steady_ms now, wall_ms wall, const early_frames& early, const early_answers& answered) {
  auto& s = *state_;
  replicator_turn out;
  s.turned = now;
  s.wall = wall;
  if (s.fenced) {
    out.fenced = s.fenced;
    return out;
  }
  s.take_frames(now, wall, out);
  s.arrive(now, out);
  for (auto& [node, what] : std::exchange(s.outbox, {}))
    s.send(out, node, {}, std::move(what));
  if (s.fenced) {
    out.fenced = s.fenced;
    return out;
  }
  s.desk.expire(now);
  if (!s.store->joining()) {
    s.assess_free_space(now, out);
    s.dispatch(now, out);
    if (!s.snapshot_ticket)
      s.change_members(now, out);
    s.advance_snapshot(now, out);
    s.raise_level(out);
    s.tell_vitals(now, out);
  }

  early_handler hand_early;
  if (early)
    hand_early = [&](early_output ready) {
      turn_result so_far;
      so_far.answers = std::move(ready.answers);
      so_far.appended = std::move(ready.places);
      s.tell_proposers(so_far, now, out);
      for (auto& frame : s.frames_of(std::move(ready.messages)))
        out.frames.push_back(std::move(frame));
      s.nudge(out);
      if (!out.frames.empty())
        early(std::exchange(out.frames, {}));
      if (answered)
        answered(s.desk.take_answers(), ready.applied);
    };
  auto done = s.store->turn(now, wall, hand_early);
  if (!s.store->joining())
    s.known.follow(s.store->consensus().members_index(), s.store->consensus().members());
  s.tell_proposers(done, now, out);
  for (auto& frame : s.frames_of(std::move(done.messages)))
    out.frames.push_back(std::move(frame));
  s.nudge(out);
  s.ask_positions(now, out);
  s.tell_removed(now, out);
  s.ship(now, out);
  s.note_members();
  s.compare(now, done.advanced, out);
  if (!s.store->joining())
    s.checked_up_to = std::max(s.store->consensus().last_index(), s.trusted.empty() ? log_index{} : s.trusted.back().index);
  for (const auto& each : done.refused_messages)
    out.refused.push_back(render(each));

  out.fenced = s.fenced;
  out.answers = s.desk.take_answers();
  out.applied = done.applied;
  out.advanced = done.advanced;
  out.commits = done.commits;
  if (!s.store->joining()) {
    const auto& core = s.store->consensus();
    out.role_changed = done.role_changed || core.current_term() != s.announced_term || core.leader() != s.announced_leader;
    s.announced_term = core.current_term();
    s.announced_leader = core.leader();
  }
  out.more = work_queued(now);
  return out;
}

steady_ms replicator::next_timeout() const {
  const auto& s = *state_;
  auto due = std::min({s.store->next_timeout(), s.desk.next_timeout(), s.changes.next_timeout(s.turned), s.next_notice});
  if (!s.store->joining())
    due = std::min(due, s.watch.next_timeout());
  if (s.arriving)
    due = std::min(due, s.arriving->due);
  if (s.vitals_told && std::any_of(s.known.all().begin(), s.known.all().end(), [](const auto& each) { return each.second.linked && each.second.reads != 0; }))
    due = std::min(due, *s.vitals_told + tell_vitals_every_ms);
  for (const auto& [node, each] : s.shipments)
    due = std::min(due, each.shipper ? each.shipper->next_timeout() : steady_ms{value(each.asked) + ask_position_every_ms});
  return due;
}

bool replicator::work_queued(steady_ms now) const {
  const auto& s = *state_;
  if (s.fenced)
    return false;
  if (!s.inbox.empty() || !s.outbox.empty() || s.store->work_queued())
    return true;
  return s.desk.queued(now) && s.destination().where != proposal_desk::destination::kind::nowhere;
}

status replicator::hand_over(const std::string& to, steady_ms now) {
  auto& s = *state_;
  if (!s.leads())
    return fail(ec::not_leader, "only the leader can transfer leadership");
  raft::server_id id{};
  for (const auto& member : s.store->consensus().members())
    if (member.address == to)
      id = member.id;
  if (!to.empty() && id == raft::server_id{})
    return fail(ec::configuration, "node " + to + " is not a member");
  return s.store->hand_over(id, now);
}

void replicator::compact() { state_->store->compact(); }
const compaction& replicator::compacting() const { return state_->store->compacting(); }

environment& replicator::store() { return state_->store->store(); }
log_index replicator::applied() const { return state_->store->applied(); }
bool replicator::may_be_awaited_after(log_index index) const {
  return joining() || state_->leads() || state_->options.has_clients() || !state_->store->has_only_plain_entries_after(index);
}
std::uint32_t replicator::level() const { return state_->store->level(); }
void replicator::close() { state_->store->close(); }
proven_batches& replicator::proven() { return state_->store->proven(); }
log_index replicator::checked_up_to() const { return state_->checked_up_to; }
bool replicator::joining() const { return state_->store->joining(); }
bool replicator::knows_leader() const { return state_->leader_name().has_value(); }
peer::room replicator::room() const { return state_->store->room(); }
replica_status replicator::picture() const {
  auto out = state_->store->picture();
  out.in_flight_entries = std::max(out.in_flight_entries, state_->desk.entries());
  out.in_flight_bytes = std::max(out.in_flight_bytes, state_->desk.bytes());
  return out;
}
const raft::core& replicator::consensus() const { return state_->store->consensus(); }

cluster_picture replicator::cluster() const {
  const auto& s = *state_;
  cluster_picture out;
  out.self = picture();
  out.node = s.options.node;
  out.joining = joining();
  for (const auto& [node, each] : s.known.all())
    if (each.linked && each.position && each.position->joining)
      out.waiting_to_join.push_back(node);
  if (out.joining)
    return out;
  const auto& core = consensus();
  out.leads_surely = core.leads_surely();
  out.change = s.changes.current();
  out.leader = s.leader_name().value_or("");
  out.members_index = core.members_index();
  out.level = s.store->level();
  out.begins = s.store->base_snapshot();
  out.removed = s.removed_in.has_value();
  if (out.removed)
    return out;
  out.holders = s.who_holds_snapshot();
  for (const auto& [node, each] : s.store->orders())
    out.orders.push_back(each.order);
  for (const auto& member : core.members()) {
    member_picture each;
    each.node = member.address;
    each.id = member.id;
    each.role = member.role;
    each.self = member.id == out.self.self;
    each.leader = member.id == core.leader();
    auto found = s.known.all().find(member.address);
    each.room = s.free_space_of(member.address);
    each.linked = each.self || (found != s.known.all().end() && found->second.linked);
    each.reads = each.self ? s.options.reads : found != s.known.all().end() ? found->second.reads : 0;
    if (found != s.known.all().end())
      each.heard = found->second.heard;
    const bool blank = !each.self && each.linked && found->second.position && found->second.position->joining;
    each.alive = each.linked && !blank && (!s.leads() || core.answers(member.id, s.turned));
    if (s.leads()) {
      each.match = each.self ? out.self.last : core.match_index(member.id);
      each.lag = value(out.self.last) - std::min(value(out.self.last), value(each.match));
    }
    out.members.push_back(std::move(each));
  }
  return out;
}

} // namespace signet::storage
