#include "tests/simulation/member.hpp"

#include "storage/replica/founding.hpp"
#include "storage/backup/backup.hpp"
#include "storage/metadata/rows.hpp"
#include "tests/simulation/cast.hpp"
#include "tests/simulation/chance.hpp"

#include <algorithm>
#include <string>

namespace signet::simulation {

using namespace storage;

namespace {

std::string name_of(std::size_t node) { return "n" + std::to_string(node); }
raft::server_id founder_id(std::size_t node) { return raft::server_id{node + 1}; }

/// The number in a name that name_of() has made.
std::size_t node_of(const std::string& name) { return std::stoul(name.substr(1)); }

replica_options options_of(const member_options& from) {
  replica_options out;
  out.directory = from.directory;
  out.map_bytes = 64ULL << 20;
  out.readers_max = 8;
  out.reserve_bytes = 2ULL << 20;
  out.expected_cluster = the_cluster;
  out.consensus.election_timeout_ms = from.frame.election_timeout_ms;
  out.consensus.heartbeat_ms = from.frame.heartbeat_ms;
  out.consensus.in_flight_entries_max = from.frame.in_flight_entries_max;
  out.consensus.pre_vote = from.frame.pre_vote;
  out.consensus.seed = static_cast<std::uint32_t>(chance{from.frame.seed, 10, from.node * 1'000 + from.life}.next());
  out.consensus.trailing_entries = from.frame.trailing_entries;
  out.start_tail_entries = from.frame.start_tail_entries;
  out.snapshot_every_entries = from.frame.snapshot_every_entries;
  out.maintenance_bytes = 4'096;
  out.measure = from.measure;
  return out;
}

auto open_stopped(const member_options& options) {
  auto store = environment::open({.directory = options.directory, .read_only = true}, all_tables());
  if (!store)
    throw finding("a store that is not in use cannot be opened: " + render(store.error()));
  return std::move(*store);
}

} // namespace

void member::found(const member_options& options) {
  raft::configuration members;
  for (std::size_t i = 0; i < options.frame.founders; ++i)
    members.push_back({founder_id(i), name_of(i), raft::member_role::voter});
  chance random{options.frame.seed, 11, options.node};
  auto how = options_of(options);
  how.consensus.self = founder_id(options.node);
  how.random = &random;
  if (auto done = replica_store::found(how, {the_cluster, members}); !done)
    throw finding("founding: " + render(done.error()));
}

void member::make_blank(const member_options& options) {
  chance random{options.frame.seed, 13, options.node * 1'000 + options.life};
  auto how = options_of(options);
  how.random = &random;
  if (auto done = replica_store::make_blank(how, the_cluster); !done)
    throw finding("recovering: " + render(done.error()));
}

bool member::grow(const member_options& options, const std::vector<std::string>& voters) {
  auto done = storage::grow(options_of(options), voters);
  if (!done && done.error().code != ec::configuration)
    throw finding("growing: " + render(done.error()));
  return done.has_value();
}

std::pair<signet::term, log_index> member::end_of_log(const member_options& options) {
  const auto store = open_stopped(options);
  const auto head = event_log::find_head(store->read());
  return {head.term, head.index};
}

std::set<std::string> member::take_backup(const member_options& options, const std::filesystem::path& file) {
  const auto taken = storage::take_backup({.data = options.directory, .file = file, .progress = {}, .encrypted_by = {}});
  if (!taken && taken.error().code == ec::not_found)
    return {};
  if (!taken)
    throw finding("a backup: " + render(taken.error()));
  // The cluster begins with the last configuration in the log, whether or not that was committed.
  auto members = taken->members;
  const auto store = open_stopped(options);
  scan<table::log>(store->read(), encode_key(log_key{taken->applied}), [&](const log_key&, const log_record& record) {
    if (record.type == static_cast<std::uint8_t>(raft::entry_type::change))
      members = *raft::decode_configuration(record.payload);
    return true;
  });
  std::set<std::string> out;
  for (const auto& each : taken->members)
    if (std::any_of(members.begin(), members.end(), [&](const auto& last) { return last.address == each.address; }))
      out.insert(each.address);
  return out;
}

void member::restore(const member_options& options, const std::filesystem::path& file) {
  const auto from = backup_reader::open(file);
  if (!from)
    throw finding("a backup cannot be read: " + render(from.error()));
  chance random{options.frame.seed, 14, options.node * 1'000 + options.life};
  restore_options how;
  how.data = options.directory;
  how.node = name_of(options.node);
  how.map_bytes = 64ULL << 20;
  how.random = &random;
  auto work = restoration::begin(*from, how);
  if (!work)
    throw finding("restoring: " + render(work.error()));
  if (auto made = work->rebuild(); !made)
    throw finding("restoring: " + render(made.error()));
  if (auto done = work->publish(); !done)
    throw finding("restoring: " + render(done.error()));
}

stored_membership member::read_membership(const member_options& options) {
  const auto store = open_stopped(options);
  const auto txn = store->read();
  const auto identity = find_identity(txn);
  const auto newest = find_members(txn);
  if (!identity || !newest)
    throw finding("the store of " + name_of(options.node) + " has no server id or no configuration");
  return {identity->self, newest->index, newest->members};
}

member::member(const member_options& options, steady_ms now, wall_ms wall)
  : node_{options.node} {
  chance random{options.frame.seed, 12, options.node * 1'000 + options.life};
  replicator_options how;
  how.store = options_of(options);
  // The small tail often fills up. A node that never has clients hears of commits late.
  chance habits{options.frame.seed, 15, options.node};
  how.store.tail_bytes = habits.percent(10) ? 0 : habits.percent(30) ? 32U << 10 : 256U << 10;
  how.store.commit_every_ms = habits.percent(20) ? 20 : 250;
  how.has_clients = [has = habits.percent(70)] { return has; };
  how.store.window_bytes_max = options.frame.window_bytes_max;
  how.node = name_of(node_);
  how.reads = options.older ? level_newest - 1 : level_newest;
  how.ship_above_entries = options.frame.ship_above_entries;
  random.fill(how.process.raw);
  how.first_forward = random.next();
  auto opened = replicator::open(std::move(how), now, wall);
  if (!opened)
    throw storage_failure(opened.error().code, opened.error().context);
  software_ = std::move(*opened);
}

result<proposal_ticket> member::propose(const bytes& entry, bool from_reserve, bool idempotent, steady_ms now) {
  return software_->propose({share(entry), from_reserve, idempotent}, now);
}
void member::receive(std::size_t from, const wire_frame& frame) {
  auto decoded = peer::decode_frame(frame);
  if (!decoded)
    throw finding("a frame of a node cannot be read: " + render(decoded.error()));
  software_->receive(name_of(from), std::move(*decoded));
}
void member::link_up(std::size_t peer, steady_ms now) { software_->link_up(name_of(peer), now); }
void member::link_down(std::size_t peer, steady_ms now) { software_->link_down(name_of(peer), now); }
void member::compact() { software_->compact(); }
void member::hand_over(std::size_t to, steady_ms now) { (void)software_->hand_over(name_of(to), now); }

member::turned member::turn(steady_ms now, wall_ms wall, const std::function<void(sent_frame)>& early,
                            const storage::early_answers& answered) {
  const auto send = [&](std::vector<outgoing_frame> frames) {
    for (auto& each : frames)
      early({node_of(each.to), peer::encode(each.what)});
  };
  auto done = software_->turn(now, wall, send, answered);
  turned out;
  out.answers = std::move(done.answers);
  out.refused = std::move(done.refused);
  out.alarms = std::move(done.alarms);
  out.changes = std::move(done.changes);
  out.fenced = std::move(done.fenced);
  out.commits = done.commits;
  out.more = done.more;
  for (auto& each : done.frames)
    out.frames.emplace_back(node_of(each.to), peer::encode(each.what));
  return out;
}
steady_ms member::next_timeout() const { return software_->next_timeout(); }

shown member::show() const {
  auto picture = software_->picture();
  shown out;
  out.node = node_;
  out.id = picture.self;
  out.role = picture.role;
  out.store = &software_->store();
  if (software_->joining())
    return out;
  out.term = picture.term;
  out.voted_for = software_->consensus().voted_for();
  out.sole_voter = software_->consensus().sole_voter();
  out.committed = picture.committed;
  out.applied = picture.applied;
  out.state_hash = picture.state_hash;
  return out;
}
bool member::leads_surely() const { return !software_->joining() && software_->consensus().leads_surely(); }
environment& member::store() const { return software_->store(); }

} // namespace signet::simulation
