// Changing the members, as far as it needs the store and the links.

#include "messages/entries/entry_kinds.hpp"
#include "messages/envelope/aligned.hpp"
#include "messages/util/hooks.hpp"
#include "storage/cluster/state.hpp"
#include "storage/log/event_log.hpp"

#include <algorithm>

namespace signet::storage {

member_changes::leader_view replicator::state::leader_view(steady_ms now) {
  std::function<status(const member_ordered&)> write;
  // With CHANGE_EARLY, waiting for the commit of the order would hide the bug.
  if (!SIGNET_BUG("ORDERS_FORGOTTEN") && !SIGNET_BUG("CHANGE_EARLY"))
    write = [this](const member_ordered& what) { return store->propose(member_ordered_entry(what), true).transform([](proposal_ticket) {}); };
  return {store->consensus(),
          [this](const std::string& node) {
            candidate out;
            auto found = known.all().find(node);
            if (found == known.all().end() || !found->second.linked || !found->second.position || !may_get_log(node))
              return out;
            out.linked = true;
            out.joining = found->second.position->joining;
            out.store = found->second.position->store;
            out.speaks_as = found->second.id;
            out.arrived_bytes = found->second.position->arrived_bytes;
            return out;
          },
          [this, now](const raft::configuration& next) { return store->change_members(next, now); },
          [this, now](raft::server_id learner) { return store->catch_up(learner, now); },
          [this](const std::string& node, peer::member_assigned what) {
            if (store->applied() < store->consensus().members_index())  // the snapshot may be about to move
              return;
            what.base_snapshot = store->base_snapshot().standing;
            for (const auto& member : store->consensus().members())
              if (member.role == raft::member_role::voter)
                what.voters.push_back(member.address);
            outbox.emplace_back(node, std::move(what));
          },
          std::move(write),
          [this, now] { (void)store->hand_over({}, now); },
          [this](log_index index) { return entry_age_ms(index); },
          store->orders(),
          store->picture().cluster,
          options.files};
}

/// After a reboot, cluster time lags by the downtime for a moment, so the later of the two clocks counts.
std::uint64_t replicator::state::entry_age_ms(log_index index) const {
  const auto txn = store->store().read();
  const auto record = event_log::find(txn, index);
  const auto written = record ? entry_time(aligned_bytes{record->payload}.view()).value_or(wall_ms{}) : wall_ms{};
  return value(std::max({wall, machine_clock, written})) - value(written);
}

void replicator::state::change_members(steady_ms now, replicator_turn& out) {
  std::optional<member_changes::finished> done;
  if (leads()) {
    // What a blank node said in an earlier leadership may be old: it may have been taken in since. Asked again.
    if (auto term = store->consensus().current_term(); term != blanks_of) {
      blanks_of = term;
      for (const auto& [node, each] : known.all())
        if (each.position && each.position->joining)
          known[node].position.reset();
    }
    auto view = leader_view(now);
    if (view.core.leads_surely() && store->applied() >= view.core.commit_index()) {
      std::vector<std::string> blank;
      for (const auto& [node, each] : known.all())
        if (each.linked && each.position && each.position->joining)
          blank.push_back(node);
      if ((!blank.empty() || !view.orders.empty()) && !is_on_hold())
        changes.look_for_work(blank, view, now);
    }
    done = changes.step(view, now);
  } else {
    done = changes.leadership_lost();
  }
  if (done)
    out.changes.push_back(std::move(*done));
}

/// Its part of the log ends with the configuration that still names it, because nobody sends it more: alone it would look
/// for a majority for ever.
void replicator::state::tell_removed(steady_ms now, replicator_turn& out) {
  if (!leads())
    return;
  const auto& core = store->consensus();
  if (!core.leads_surely() || core.members_index() > core.commit_index())
    return;
  for (const auto& [node, each] : known.all()) {
    if (!each.linked || !each.position || each.position->joining || each.id == raft::server_id{} ||
        value(each.told_removed) + tell_removed_every_ms > value(now))
      continue;
    const auto is_it = [&id = each.id](const auto& member) { return member.id == id; };
    if (std::any_of(core.members().begin(), core.members().end(), is_it))
      continue;
    known[node].told_removed = now;
    send(out, node, each.id, peer::member_removed{core.members_index()});
  }
}

void replicator::state::take_removal(const std::string& from, signet::term at, const peer::member_removed& said, replicator_turn& out) {
  // A configuration that we have ourselves says it better, and may be newer.
  if (store->joining() || (store->consensus().members_index() >= said.index && known.member(options.node)))
    return;
  removed_in = std::max(at, removed_in.value_or(at));
  alarm(out, "node " + from + " is the leader, and this node was removed from the cluster at log index " + to_string(said.index) +
               ": it receives no entries and accepts no messages. Next: stop it and remove it from the node table; to add it again: "
               "signet recover --config FILE --name " + options.node + ", start it, and signet cluster add " +
               options.node);
}

void replicator::accept_file_loss(const std::string& node, std::string token) { state_->changes.accept_file_loss(node, std::move(token)); }

result<std::uint64_t> replicator::order(const member_order& what, steady_ms now) {
  auto& s = *state_;
  if (!s.leads() || (!s.store->consensus().leads_surely() && !SIGNET_BUG("CHANGE_EARLY")))
    return fail(ec::not_leader, "only the leader can change the membership");
  if (s.is_on_hold())
    return fail(ec::configuration, "the cluster is on hold after a restore; change its nodes after: signet cluster go-live");
  return s.changes.begin(what, s.leader_view(now), now);
}

} // namespace signet::storage
