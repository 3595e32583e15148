// A blank node becomes a member. If the log has a snapshot it takes that first, from the voters that do not lead, and
// has no id until it is whole.
#include "messages/util/hooks.hpp"
#include "storage/cluster/state.hpp"

namespace signet::storage {
namespace {
constexpr std::uint64_t chunk_timeout_ms = 3'000;
}

void replicator::state::tell_position() {
  for (const auto& [node, each] : known.all())
    if (each.linked)
      outbox.emplace_back(node, own_position());
}

void replicator::state::take_assignment(const std::string& from, const peer::member_assigned& what, steady_ms now,
                                        replicator_turn& out) {
  if (what.store != store->name_of_store() || what.cluster != store->picture().cluster)
    return;
  // Told again: the leader has not heard that we know it.
  if (store->joining() ? arriving && what.id < arriving->as.id : what.id != self())
    return;
  if (store->joining() && value(what.base_snapshot.index) != 0) {
    if (!arriving || arriving->as.base_snapshot != what.base_snapshot)
      arriving = arriving_node{what, from};
    arriving->as = what;
    arriving->leader = from;
  } else if (store->joining()) {
    arriving.reset();
    if (auto good = store->assign(what.id, now, wall); !good)
      return out.refused.push_back("server id " + to_string(what.id) + ": " + render(good.error()));
  }
  tell_position();
}

std::vector<std::string> replicator::state::sources() const {
  std::vector<std::string> out;
  for (const auto& [node, each] : known.all())
    if (each.vitals && each.vitals->base_snapshot == arriving->as.base_snapshot &&
        std::ranges::count(arriving->as.voters, node) > 0)
      out.push_back(node);
  std::stable_partition(out.begin(), out.end(), [this](const std::string& node) { return node != arriving->leader; });
  return 2 * out.size() > arriving->as.voters.size() || SIGNET_BUG("BEGINNING_OF_ONE") ? out
                                                                                       : std::vector<std::string>{};
}

void replicator::state::arrive(steady_ms now, replicator_turn& out) {
  if (!arriving || now < arriving->due)
    return;
  auto& at = *arriving;
  at.due = now + ask_position_every_ms;
  const auto from = sources();
  if (from.empty())
    return;
  if (!at.rows)
    at.rows.emplace(environment_options_of(options.store), at.as.base_snapshot);
  if (at.rows->progress().done) {
    const auto taken = store->assign(at.as.id, at.rows->store(), now, wall);
    if (!taken && taken.error().code == ec::locked)
      return;
    if (!taken)
      throw storage_failure(taken.error().code, taken.error().context);
    arriving.reset();
    return tell_position();
  }
  if (const auto size = at.rows->store()->measure();
      store->room() >= peer::room::scarce || size.map_bytes - size.map_used_bytes < 16 * snapshot_chunk_bytes)
    return alarm(
        out,
        "the disk or the map of this node has no free space for the snapshot. Next: free some disk space, or raise "
        "storage.map_bytes and restart it");
  at.source += std::exchange(at.answered, false) ? 0 : 1;
  at.due = now + chunk_timeout_ms;
  send(out, from[at.source % from.size()], {},
       peer::chunk_requested{at.as.base_snapshot.index, at.rows->progress().place});
}

void replicator::state::take_chunk(const std::string& from, peer::chunk_sent& what, steady_ms now,
                                   replicator_turn& out) {
  if (!arriving || !arriving->rows || arriving->rows->progress().done ||
      what.asked != peer::chunk_requested{arriving->as.base_snapshot.index, arriving->rows->progress().place})
    return;
  auto& at = *arriving;
  at.givers.insert(from);
  at.answered = at.rows->take({std::move(what.rows), std::move(what.next)});
  if (at.answered) {
    at.due = now;
    return;
  }
  std::string givers;
  for (const auto& each : std::exchange(at.givers, {}))
    givers += (givers.empty() ? "" : ", ") + each;
  alarm(out, "the snapshot from node " + givers +
                 " differs from that of the majority; it is fetched again from another node. Next: run signet verify "
                 "on the node that "
                 "sent it");
  at.rows.reset();
  snapshot_install::forget(options.store.directory);
}

void replicator::state::give_chunk(const std::string& to, const peer::chunk_requested& what, replicator_turn& out) {
  if (!known.member(to) || value(what.base_snapshot) == 0 ||
      what.base_snapshot != store->base_snapshot().standing.index)
    return;
  auto read = read_chunk(store->store().read(), what.base_snapshot, what.from, 4 * options.store.maintenance_bytes);
  send(out, to, {}, peer::chunk_sent{what, std::move(read.rows), std::move(read.next)});
}

} // namespace signet::storage
