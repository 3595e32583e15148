// What the operators of the cluster want, and what they order until it is so.

#include "tests/simulation/world.hpp"

#include <algorithm>

namespace signet::simulation {

using namespace storage;

bool world::take_in(node& x, station as) {
  if (!x.off)
    return false;
  x.off = x.ordered = false;
  x.wanted = as;
  put_new_disk(x);
  start_node(x.number);
  return true;
}

/// Of three voters none goes: two are no better than one.
bool world::take_out(node& x) {
  const auto voters = std::count_if(nodes_.begin(), nodes_.end(),
                                    [](const node& each) { return each.wanted == station::voter && !each.arriving; });
  if (x.wanted == station::out || !grown_ || (x.wanted == station::voter && voters <= 3))
    return false;
  x.wanted = station::out;
  x.ordered = false;
  return true;
}

void world::switch_off(node& x) {
  if (x.software)
    fell(x, 0, "is switched off");
  put_new_disk(x);
  x.arriving = false;
  x.off = true;
  count(happening::member_removed);
}

bool world::changes_wait() const {
  return !grown_ || std::any_of(nodes_.begin(), nodes_.end(),
                                [](const node& x) { return x.arriving || (x.wanted == station::out && !x.off); });
}

/// For good: while members change, every voter is needed.
bool world::can_do_without(const node& x) const {
  std::size_t voters = 0, left = 0;
  for (const auto& each : nodes_)
    if (each.wanted == station::voter) {
      ++voters;
      left += !each.stays_down && &each != &x;
    }
  return !x.off && !changes_wait() && 2 * left > voters;
}

void world::order(node& leader, const member_order& what) {
  if (traced())
    say("-- ordered: " + std::string{name(what.what)} + " " + what.node);
  if (inside(leader, [&] { leader.software->order(what, steady(leader)); }))
    wake(leader, now_);
}

void world::hand_over_from(node& leader) {
  for (const auto& x : nodes_)
    if (&x != &leader && x.software && !x.arriving && x.wanted == station::voter) {
      if (inside(leader, [&] { leader.software->hand_over(x.number, steady(leader)); }))
        wake(leader, now_);
      return;
    }
}

bool world::install(node& x, bool older) {
  const bool held_back = std::any_of(nodes_.begin(), nodes_.end(),
                                     [](const node& each) { return each.older && each.wanted == station::voter; });
  // The founders of a new cluster must run one release.
  const bool is_founded = std::ranges::any_of(nodes_, [](const node& each) {
    return each.software && find_level(each.software->store().read()) >= level_served_min;
  });
  if (x.off || x.older == older || !is_founded || (older && (!held_back || changes_wait())))
    return false;
  if (x.software)
    fell(x, 20 * ms, older ? "goes back to the release before" : "is upgraded");
  x.older = older;
  for (const auto& other :
       nodes_) { // nothing that the other program has said, or was to hear, outlives its connections
    ++between(x.number, other.number).connection;
    lose_link(other.number, x.number);
  }
  return true;
}

/// What operators see of their orders in `signet cluster status`.
void world::note_orders(node& x, const shown& seen, const member::turned& done) {
  if (!x.software->leads_surely())
    return;
  const bool elected = std::exchange(x.led, seen.term) != seen.term;
  if (risen_ && !changes_wait())
    return;
  const auto picture = x.software->cluster();
  if (picture.level == level_newest && !std::exchange(risen_, true) && frame_.begins_older)
    count(happening::level_raised);
  if (elected && !picture.orders.empty())
    count(happening::order_inherited);
  for (auto& each : nodes_) {
    for (const auto& order : picture.orders)
      if (order.node == node_name(each.number) && seen.applied == judge_.committed() &&
          each.wanted == (order.what == member_order::kind::remove ? station::out
                          : order.votes                            ? station::voter
                                                                   : station::standby))
        each.ordered = true;
    for (const auto& ended : done.changes)
      if (ended.order.node == node_name(each.number) && !ended.outcome &&
          ended.outcome.error().code == ec::configuration)
        each.ordered = false; // refused by name
  }
}

/// One thing at a time. An order is repeated only if it has never reached the log, or was abandoned.
void world::operate() {
  const auto leader = find_leader();
  if (!leader || nodes_[*leader].paused_until > now_)
    return;
  auto& at_work = nodes_[*leader];
  const auto picture = at_work.software->cluster();
  const bool stands = picture.members_index <= picture.self.committed;
  if (!grown_ && stands && !picture.change)
    grow();
  if (!at_work.software)
    return;
  for (auto& x : nodes_) {
    const auto place = std::find_if(picture.members.begin(), picture.members.end(),
                                    [&](const member_picture& each) { return each.node == node_name(x.number); });
    const bool listed = place != picture.members.end();
    if (x.wanted == station::out) {
      if (x.off)
        continue;
      const bool pending = std::any_of(picture.orders.begin(), picture.orders.end(),
                                       [&](const member_order& each) { return each.node == node_name(x.number); });
      if (!listed && stands && !pending && !picture.change && picture.self.applied == judge_.committed())
        switch_off(x);
      else if (x.ordered && (pending || picture.self.applied != judge_.committed())) // or it was abandoned
        continue;
      else if (listed && x.number == *leader)
        return hand_over_from(at_work);
      else if (!picture.change)
        return order(at_work, {member_order::kind::remove, node_name(x.number), false});
      continue;
    }
    if (!x.arriving || !x.software)
      continue;
    const bool member_now = listed && !x.software->joining() && x.software->show().id == place->id;
    if (member_now && (place->role == raft::member_role::voter || x.wanted == station::standby || !grown_)) {
      if (grown_ && stands && (place->match > picture.self.applied || place->match == picture.self.last)) {
        x.arriving = false;
        count(happening::member_added);
      }
      continue;
    }
    if (picture.change) {
      if (traced())
        say("an order is under way for " + picture.change->order.node + ": " + picture.change->step);
      continue;
    }
    if (x.ordered)
      continue;
    if (member_now)
      return order(at_work, {member_order::kind::promote, place->node, false});
    if (listed)
      continue; // the leader recovers it by itself
    if (x.software->joining())
      return order(at_work, {member_order::kind::add, node_name(x.number), x.wanted == station::voter && grown_});
    // Taken out before it could be taken in again: recovered once more, as `signet recover` does.
    fell(x, 50 * ms, "is recovered again");
    return put_new_disk(x);
  }
}

/// The founder stops, its log gets the entry that gives the others their votes, and it starts again.
void world::grow() {
  auto& founder = nodes_.front();
  const auto members = founder.software ? founder.software->cluster().members : std::vector<member_picture>{};
  if (members.size() < nodes_.size())
    return;
  std::vector<std::string> voters;
  for (const auto& x : nodes_) {
    if (&x != &founder && (!x.software || x.software->joining()))
      return;
    voters.push_back(node_name(x.number));
  }
  fell(founder, 20 * ms, "is stopped to grow");
  grown_ = member::grow(options_of(founder), voters);
  if (!grown_)
    return;
  note_stored_membership(founder);
  count(happening::grown);
}

} // namespace signet::simulation
