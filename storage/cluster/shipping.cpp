// The log itself for who is far behind.

#include "storage/cluster/state.hpp"

namespace signet::storage {

namespace {

peer::slice_reader reader_of(const replica_store& store) {
  return [&store](log_index from, std::size_t entries_max, std::size_t bytes_max) {
    return store.read_slice(from, entries_max, bytes_max);
  };
}

} // namespace

void replicator::state::want_shipment(const std::string& node, raft::server_id to, log_index target) {
  auto& wanted = shipments[node];
  if (wanted.to != to)
    wanted = {};
  wanted.to = to;
  wanted.target = std::max(wanted.target, target);
}

/// Consensus would bring them up, too, but only one window for each round trip.
void replicator::state::look_who_lags() {
  const auto& core = store->consensus();
  auto last = core.last_index();
  for (const auto& member : core.members()) {
    // 0: a new leader has not heard of it yet.
    auto match = core.match_index(member.id);
    if (member.id != core.leader() && match != log_index{} && value(match) + options.ship_above_entries < value(last) &&
        free_space_of(member.address) != peer::room::full)
      want_shipment(member.address, member.id, last);
  }
}

void replicator::state::begin_shipment(const std::string& node, signet::term at, const peer::position& where,
                                       replicator_turn& out) {
  auto found = shipments.find(node);
  if (found == shipments.end() || found->second.shipper || where.joining || known[node].id != found->second.to || !may_get_log(node))
    return;
  // It knows a later term and may have applied what a later leader has committed. This leadership is over, which consensus
  // is about to hear: only what was applied up to its own term must stand in this log.
  if (at > store->consensus().current_term())
    return;
  if (constexpr int overtaken_max = 50; where.applied < store->base_snapshot().standing.index) {
    if (++found->second.told_too_little == overtaken_max)
      alarm(out, "node " + node + " is behind the snapshot from which the log starts: its disk was rolled back. Next: signet recover "
                                  "--config FILE --name " + node);
    return;
  }
  peer::log_shipper shipper(where);
  switch (shipper.compare(reader_of(*store))) {
    case peer::log_shipper::beginning::ships:
      found->second.shipper = std::move(shipper);
      return;
    case peer::log_shipper::beginning::diverged:
      alarm(out, "node " + node + " has applied another log up to " + to_string(where.applied) + " than this leader");
      break;
    case peer::log_shipper::beginning::ahead:
      alarm(out, "node " + node + " has applied up to " + to_string(where.applied) + ", and this leader's log ends before");
      break;
  }
  // It is asked again where it stands, now and then: somebody may have put it right.
}

void replicator::state::ship(steady_ms now, replicator_turn& out) {
  if (store->joining())
    return;
  const auto& core = store->consensus();
  if (!leads() || core.current_term() != shipping_term) {
    shipments.clear();
    store->ship_to({});
    shipping_term = core.current_term();
    return;
  }
  look_who_lags();
  std::vector<raft::server_id> shipped_to;
  for (auto next = shipments.begin(); next != shipments.end();) {
    auto& [node, each] = *next;
    if (!known.linked(node) || core.match_index(each.to) >= each.target || free_space_of(node) == peer::room::full) {
      next = shipments.erase(next);
      continue;
    }
    if (each.shipper && each.shipper->matched() < store->base_snapshot().standing.index)
      each.shipper.reset();
    if (!each.shipper) {
      if (value(each.asked) + ask_position_every_ms <= value(now)) {
        each.asked = now;
        send(out, node, each.to, peer::position_asked{});
      }
    } else {
      shipped_to.push_back(each.to);
      for (auto& frame : each.shipper->frames(now, core.current_term(), core.commit_index(), reader_of(*store)))
        send(out, node, each.to, std::move(frame));
    }
    ++next;
  }
  // Who takes no entries is spared them: consensus only asks now and then whether it is there.
  for (const auto& member : core.members())
    if (member.id != core.leader() && (!known.linked(member.address) || free_space_of(member.address) == peer::room::full))
      shipped_to.push_back(member.id);
  store->ship_to(std::move(shipped_to));
}

} // namespace signet::storage
