// What peers say, and who may say it.

#include "storage/cluster/state.hpp"

namespace signet::storage {

void replicator::state::take_frames(steady_ms now, wall_ms wall, replicator_turn& out) {
  for (auto& each : std::exchange(inbox, {})) {
    if (fenced)
      return;
    take(each.from, each.what, now, wall, out);
  }
}

void replicator::state::take(const std::string& from, peer::frame& what, steady_ms now, wall_ms wall,
                             replicator_turn& out) {
  known[from].heard = now;
  if (refuses_link(from, what, now, out))
    return;
  // What was meant for the server that stood here before its disk was lost.
  if (what.to != raft::server_id{} && what.to != self())
    return;
  std::visit(cases{[&](peer::consensus& said) { take_consensus(from, what, said, out); },
                   [&](peer::position_asked&) { send(out, from, what.from, own_position()); },
                   [&](peer::position& said) { take_position(from, what, said, out); },
                   [&](peer::checkpoint& said) {
                     if (known[from].quarantined)
                       return;
                     watch.receive(from, said);
                     checkpoint_received = true;
                     memory.note_committed(from, what.from, said.index, wall);
                   },
                   [&](peer::vitals& said) {
                     known[from].vitals = said;
                     known[from].vitals_at = now;
                     memory.note_committed(from, what.from, said.digested.index, wall);
                   },
                   [&](peer::rolled_back& said) { take_reminder(from, said); },
                   [&](peer::proposals& said) { take_proposals(from, said, out); },
                   [&](peer::proposals_answered& said) {
                     for (const auto& placed : desk.leader_answered(from, said, now))
                       desk.proposed(placed.ticket, store->await(placed.index, placed.term));
                   },
                   [&](peer::member_removed& said) { take_removal(from, what.sender_term, said, out); },
                   [&](peer::member_assigned& said) { take_assignment(from, said, now, out); },
                   [&](peer::chunk_requested& said) { give_chunk(from, said, out); },
                   [&](peer::chunk_sent& said) { take_chunk(from, said, now, out); },
                   [&](auto& said) { out.requests.push_back({from, std::move(said)}); }},
             what.body);
}

void replicator::state::take_consensus(const std::string& from, peer::frame& what, peer::consensus& said,
                                       replicator_turn& out) {
  if (store->joining() || what.to != self())
    return;
  if (!known.admit(from, what.from)) {
    out.refused.push_back("node " + from + " claims to be server " + to_string(what.from) + ", which it is not");
    return;
  }
  if (std::holds_alternative<raft::install_snapshot>(said.message)) {
    out.refused.push_back("node " + from + " announces a snapshot, which travels only as a log");
    return;
  }
  auto& sender = known[from];
  if (!sender.position) {
    // It may be a member whose disk was put back: first it says where it stands.
    send(out, from, {}, peer::position_asked{});
    return;
  }
  if (sender.quarantined || !believable(from, said, out))
    return;
  memory.note_term(from, what.from, what.sender_term, wall);
  // What a leader calls committed was acknowledged to it by others, so it was appended in an earlier turn: it is durable
  // there, and must be there whenever it comes back.
  if (const auto* append = std::get_if<raft::append_entries>(&said.message)) {
    memory.note_committed(from, what.from, append->leader_commit, wall);
    if (append->term >= store->consensus().current_term())
      leader_heard = turned;
    // A deposed leader may have reported a removal because it did not know that this node was added.
    if (removed_in && append->term > *removed_in)
      removed_in.reset();
  }
  if (const auto* result = std::get_if<raft::append_entries_result>(&said.message); result != nullptr && leads())
    if (auto found = shipments.find(from); found != shipments.end() && found->second.shipper &&
                                           result->term == store->consensus().current_term())
      found->second.shipper->on_result(*result, turned);
  sender.commit_can_wait = said.commit_can_wait;
  store->receive({what.from, what.sender_term, std::move(said.message)}, said.is_commit_notice);
}

void replicator::state::take_proposals(const std::string& from, peer::proposals& what, replicator_turn& out) {
  peer::proposals_answered refused;
  for (auto& each : what.list) {
    // What was refused once must stay refused: its proposer believes that nothing happened.
    if (!known[from].proposals.take(static_cast<std::uint64_t>(each.ticket)))
      continue;
    auto ticket = [&]() -> result<proposal_ticket> {
      if (!leads() || !known.member(from) || known[from].quarantined)
        return fail(ec::not_leader);
      if (auto room = store->proposable(each.entry, each.from_reserve, true); !room)
        return std::unexpected(room.error());  // before signatures are checked, which takes longer
      if (auto proven_here = check_proofs(each.entry, &store->proven()); !proven_here)
        return std::unexpected(proven_here.error());
      return store->propose(each.entry, each.from_reserve, proposer::peer);
    }();
    if (ticket)
      foreigners.emplace(static_cast<std::uint64_t>(*ticket), foreign{from, each.ticket});
    else
      refused.list.push_back({each.ticket, ticket.error().code, {}, {}});
  }
  if (!refused.list.empty())
    send(out, from, {}, std::move(refused));
}

} // namespace signet::storage
