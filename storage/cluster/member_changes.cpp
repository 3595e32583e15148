#include "storage/cluster/member_changes.hpp"

#include "messages/util/failpoints.hpp"
#include "messages/util/hooks.hpp"

#include <algorithm>
#include <utility>

namespace signet::storage {

namespace {

using raft::member;
using raft::member_role;

const member* find_member(const raft::configuration& members, const std::string& node) {
  auto found = std::find_if(members.begin(), members.end(), [&](const member& m) { return m.address == node; });
  return found == members.end() ? nullptr : &*found;
}

const member* find_member(const raft::configuration& members, raft::server_id id) {
  auto found = std::find_if(members.begin(), members.end(), [&](const member& m) { return m.id == id; });
  return found == members.end() ? nullptr : &*found;
}

raft::configuration with_vote(raft::configuration members, raft::server_id id) {
  for (auto& each : members)
    if (each.id == id)
      each.role = member_role::voter;
  return members;
}

/// not_leader: a hand-over is under way, which may come to nothing.
bool is_for_now(const error& refusal) { return refusal.code == ec::overloaded || refusal.code == ec::not_leader; }

} // namespace

result<std::uint64_t> member_changes::begin(const member_order& order, const leader_view& view, steady_ms now) {
  using kind = member_order::kind;
  if (current_)
    return fail(ec::overloaded, "node " + current_->order.node + " is being changed (" +
                                  std::string{name(current_->order.what)} + "); wait until that is done");
  const auto* standing = find_member(view.core.members(), order.node);
  const bool blank = view.find(order.node).joining;
  if (order.what == kind::add && standing == nullptr && !blank)
    return fail(ec::not_found, "node " + order.node + " is not connected with an empty store; run signet node init on that node, then "
                                                      "start it");
  if (order.what == kind::promote && standing == nullptr)
    return fail(ec::not_found, "node " + order.node + " is not a member; add it first");
  if (order.what == kind::remove && standing != nullptr && standing->id == view.core.leader())
    return fail(ec::configuration, "node " + order.node + " is the leader; transfer leadership first: signet cluster transfer");
  if (order.what == kind::recover && (standing == nullptr || !blank))
    return fail(ec::not_found, "node " + order.node + " is not a member whose store is empty");
  const bool votes = order.what == kind::recover ? standing->role == member_role::voter : order.votes || order.what == kind::promote;
  take_up({order.what, order.node, votes}, view, now);
  return current_->number;
}

void member_changes::look_for_work(const std::vector<std::string>& blank, const leader_view& view, steady_ms now) {
  if (!current_)
    return find_work(blank, view, now);
  // The majority that a removal waits for may be that of nodes which have to be taken in first.
  if (current_->order.what != member_order::kind::remove || current_->submitted || current_->last_refusal.empty())
    return;
  put_off_.swap(current_);
  find_work(blank, view, now);
  if (!current_)
    put_off_.swap(current_);
}

void member_changes::find_work(const std::vector<std::string>& blank, const leader_view& view, steady_ms now) {
  const auto is_free = [&](const std::string& node) { return !rests_.contains(node) && !(put_off_ && put_off_->order.node == node); };
  std::erase_if(rests_, [now](const auto& each) { return each.second <= now; });
  const auto& members = view.core.members();
  for (const auto& [node, each] : view.orders) {
    const auto who = view.find(node);
    const auto* standing = find_member(members, node);
    const bool may_go_on = each.order.what == member_order::kind::remove
                             ? !put_off_
                             : who.joining || (standing != nullptr && (who.linked || standing->role == member_role::voter));
    if (may_go_on && is_free(node))
      return resume(each, view, now);
  }
  for (const auto& node : blank)
    if (is_free(node) && !view.orders.contains(node) && begin({member_order::kind::recover, node, false}, view, now))
      return;
}

/// A removal stays in the log for as long as the cluster has no quorum. It must not take effect when the quorum returns days later.
void member_changes::resume(const standing_order& found, const leader_view& view, steady_ms now) {
  take_up(found.order, view, now);
  const bool would_remove = found.order.what == member_order::kind::remove && current_->at != stage::done;
  if (!would_remove || view.entry_age_ms(found.since) <= limits_.patience_ms)
    return;
  current_->outcome = fail(ec::overloaded, "the removal was abandoned, because it was interrupted and is more than " +
                                             std::to_string(limits_.patience_ms / 1'000) + " s old");
  enter(*current_, stage::done, now);
}

void member_changes::take_up(member_order order, const leader_view& view, steady_ms now) {
  current_ = order_under_way{};
  current_->number = ++numbers_;
  current_->order = std::move(order);
  current_->linked = current_->begun = now;
  plan(*current_, view, now);
}

/// What is left to do, by the members and by the store that the node has now.
void member_changes::plan(order_under_way& each, const leader_view& view, steady_ms now) {
  const auto* standing = find_member(view.core.members(), each.order.node);
  const auto who = view.find(each.order.node);
  each.id = standing != nullptr ? standing->id : raft::server_id{};
  if (each.order.what == member_order::kind::remove)
    return enter(each, standing == nullptr ? stage::done : stage::take_out, now);
  each.store = who.store;
  if (standing == nullptr)
    return enter(each, stage::take_in, now);
  if (!who.joining)
    return enter(each, each.order.votes && standing->role != member_role::voter ? stage::catch_up : stage::done, now);
  // An id that was made for this very store may be on its way to it, from the leader before.
  const auto ordered = view.orders.find(each.order.node);
  const bool its_own = ordered != view.orders.end() && ordered->second.store == who.store && standing->role != member_role::voter &&
                       value(standing->id) > added_ids_from + value(ordered->second.since);
  enter(each, its_own || SIGNET_BUG("RECOVER_OLD_ID") ? stage::assign : stage::take_out, now);
}

/// Whether the order stands in the log, or, when it is done, no longer does. If not, that is proposed.
bool member_changes::log_agrees(order_under_way& each, const leader_view& view, steady_ms now) {
  const bool over = each.at == stage::done;
  const auto found = view.orders.find(each.order.node);
  const bool stands = found != view.orders.end();
  if (!view.write || (over ? !stands : stands && found->second.order == each.order && found->second.store == each.store)) {
    each.written = {};
    return true;
  }
  if (each.written == steady_ms{} || each.written + limits_.push_every_ms <= now) {
    each.written = now;
    if (auto proposed = view.write({each.order, each.store, over}); !proposed)
      each.last_refusal = proposed.error().context;
  }
  return false;
}

std::optional<member_changes::finished> member_changes::step(const leader_view& view, steady_ms now) {
  if (!current_)
    return std::nullopt;
  auto& each = *current_;
  const auto finish = [&](status outcome) {
    finished out{each.number, each.order, std::move(outcome)};
    current_ = std::exchange(put_off_, std::nullopt);
    if (current_)
      current_->moved = now;
    return out;
  };
  const bool comes = each.order.what != member_order::kind::remove && each.at != stage::done;
  const bool stays = comes && view.orders.contains(each.order.node);
  const auto stands_on = "; the change stays pending and resumes automatically. To cancel it: signet cluster remove " + each.order.node;
  if (const auto who = view.find(each.order.node); comes && who.linked) {
    each.linked = now;
    // Its disk was lost once more; or it has its id after all.
    if (who.joining ? who.store != each.store : each.at == stage::take_out && !each.submitted && who.speaks_as == each.id)
      plan(each, view, now);
  } else if (stays && each.linked + limits_.absent_ms <= now) {
    return finish(fail(ec::overloaded, "node " + each.order.node + " is not linked" + stands_on));
  }

  auto moved = log_agrees(each, view, now) ? advance(each, view, now) : status{};
  if (moved && each.moved + limits_.patience_ms <= now) {
    moved = fail(ec::overloaded, "no progress for " + std::to_string(limits_.patience_ms / 1'000) + " s" +
                                   (each.last_refusal.empty() ? "" : ": " + each.last_refusal) + (stays ? stands_on : ""));
  }
  if (!moved) {
    rests_[each.order.node] = now + limits_.rest_ms;
    if (each.at == stage::done || (stays && moved.error().code != ec::configuration))
      return finish(std::move(moved));
    each.outcome = std::move(moved);
    enter(each, stage::done, now);
  }
  if (each.at == stage::done && log_agrees(each, view, now))
    return finish(each.outcome);
  return std::nullopt;
}

std::optional<member_changes::finished> member_changes::leadership_lost() {
  rests_.clear();
  put_off_.reset();
  if (!current_)
    return std::nullopt;
  finished out{current_->number, current_->order,
               fail(ec::not_leader, "leadership was lost during the change; signet cluster status shows whether the next leader "
                                    "continues it")};
  current_.reset();
  return out;
}

void member_changes::enter(order_under_way& each, stage next, steady_ms now) {
  each.at = next;
  each.submitted = false;
  each.moved = now;
  each.match = {};
  each.last_refusal.clear();
}

void member_changes::accept_file_loss(const std::string& node, std::string token) {
  if (current_ && current_->order.node == node)
    current_->accepted_loss = std::move(token);
}

bool member_changes::files_allow(order_under_way& each, const leader_view& view, const raft::configuration& next, steady_ms now) {
  if (!view.files || each.order.what == member_order::kind::recover)
    return true;
  auto answer = view.files({view.core.members(), next, each.begun, each.accepted_loss});
  if (std::exchange(each.file_progress, answer.progress) != answer.progress)
    each.moved = now;
  if (answer.waits_for.empty())
    return true;
  each.last_refusal = std::move(answer.waits_for);
  return false;
}

/// ok: submitted, or refused for now.
status member_changes::submit(order_under_way& each, const leader_view& view, const raft::configuration& next,
                              steady_ms now) {
  auto done = view.change(next);
  if (done) {
    each.submitted = true;
    each.moved = now;
    return {};
  }
  if (!is_for_now(done.error()))
    return done;
  each.last_refusal = done.error().context;
  return {};
}

/// One step at most. An error ends the order.
status member_changes::advance(order_under_way& each, const leader_view& view, steady_ms now) {
  const auto& core = view.core;
  const auto& members = core.members();
  bool committed = core.members_index() <= core.commit_index();
  switch (each.at) {
    case stage::take_out: {
      const auto* standing = find_member(members, each.id);
      if (standing == nullptr) {
        if (committed)
          enter(each, each.order.what == member_order::kind::remove ? stage::done : stage::take_in, now);
        return {};
      }
      if (standing->id == core.leader()) {  // it was elected after the order was given
        if (each.pushed + limits_.push_every_ms <= now) {
          each.pushed = now;
          view.hand_over();
        }
        return {};
      }
      auto next = members;
      std::erase_if(next, [&](const member& m) { return m.id == each.id; });
      // The store of a node that is added again is blank, and its files stay where they are.
      const bool waits = each.submitted || (each.order.what == member_order::kind::remove && !files_allow(each, view, next, now));
      return waits ? status{} : submit(each, view, next, now);
    }
    case stage::take_in: {
      if (each.submitted) {
        if (find_member(members, each.id) == nullptr)
          return fail(ec::internal, "the change that added node " + each.order.node + " is gone");
        if (committed)
          enter(each, stage::assign, now);
        return {};
      }
      auto who = view.find(each.order.node);
      if (!who.linked || !who.joining || who.store != each.store) {
        each.last_refusal = "node " + each.order.node + " is no longer connected with the same empty store";
        return {};
      }
      each.id = raft::server_id{added_ids_from + value(core.last_index()) + 1};
      auto next = members;
      next.push_back({each.id, each.order.node, member_role::standby});
      return submit(each, view, next, now);
    }
    case stage::assign: {
      auto who = view.find(each.order.node);
      if (who.joining && std::exchange(each.arrived_bytes, who.arrived_bytes) != who.arrived_bytes)
        each.moved = now;
      if (who.linked && !who.joining && who.speaks_as == each.id) {
        // A standby beside a sole voter gets its vote offline, where nobody can ask for its files.
        const bool will_grow = std::ranges::count(members, member_role::voter, &member::role) == 1;
        if (each.order.votes || !will_grow || files_allow(each, view, with_vote(members, each.id), now))
          enter(each, each.order.votes ? stage::catch_up : stage::done, now);
      } else if (who.joining && committed && (each.told == steady_ms{} || each.told + limits_.tell_every_ms <= now)) {
        each.told = now;
        view.tell(each.order.node, {view.cluster, each.id, each.store});
      }
      return {};
    }
    case stage::catch_up: {
      if (find_member(members, each.id) == nullptr)
        return fail(ec::not_found, "node " + each.order.node + " is no longer in the cluster");
      auto match = core.match_index(each.id);
      const bool is_nearly_there = value(match) + limits_.nearly_there_entries >= value(core.last_index());
      if (is_nearly_there && !files_allow(each, view, with_vote(members, each.id), now))
        return {};
      if (match > each.match) {
        each.match = match;
        each.moved = now;
      }
      auto state = core.caught_up(each.id);
      if (state == raft::core::learner_state::finished) {
        enter(each, stage::promote, now);
        return advance(each, view, now);  // in the same turn: it may fall behind again
      }
      bool running = state == raft::core::learner_state::running;
      if (running ? match < core.last_index() || each.pushed + limits_.push_every_ms > now : !is_nearly_there)
        return {};
      each.pushed = now;
      auto begun = view.catch_up(each.id);
      if (!begun && !is_for_now(begun.error()))
        return begun;
      if (!begun)
        each.last_refusal = begun.error().context;
      return {};
    }
    case stage::promote: {
      const auto* standing = find_member(members, each.id);
      if (standing == nullptr)
        return fail(ec::not_found, "node " + each.order.node + " is no longer in the cluster");
      if (standing->role == member_role::voter) {
        if (committed)
          enter(each, stage::done, now);
        return {};
      }
      if (core.caught_up(each.id) != raft::core::learner_state::finished) {
        enter(each, stage::catch_up, now);
        return {};
      }
      SIGNET_FAILPOINT("before_vote_allowed");
      return submit(each, view, with_vote(members, each.id), now);
    }
    case stage::done:
      return {};
  }
  return {};
}

steady_ms member_changes::next_timeout(steady_ms now) const {
  return current_ ? now + 20 : steady_ms{UINT64_MAX};
}

std::optional<member_changes::picture> member_changes::current() const {
  if (!current_)
    return std::nullopt;
  auto step = [&]() -> std::string {
    switch (current_->at) {
      case stage::take_out: return "removing it (node ID " + to_string(current_->id) + ") from the configuration";
      case stage::take_in: return "adding it to the configuration";
      case stage::assign:
        return current_->arrived_bytes == 0 ? "assigning it node ID " + to_string(current_->id)
                                            : "installing the snapshot: " + std::to_string(current_->arrived_bytes >> 20) + " MiB so far";
      case stage::catch_up: return "bringing it up to date";
      case stage::promote: return "promoting it to voter";
      case stage::done: return "done";
    }
    return "";
  }();
  if (!current_->last_refusal.empty())
    step += " (waits: " + current_->last_refusal + ")";
  return picture{current_->order, std::move(step)};
}

} // namespace signet::storage
