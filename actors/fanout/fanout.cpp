#include "actors/fanout/fanout.hpp"

#include "actors/fanout/news.hpp"
#include "actors/supervision/guard.hpp"
#include "messages/admin/service_status.hpp"
#include "storage/log/event_log.hpp"
#include "storage/views/read.hpp"

#include <algorithm>
#include <unordered_set>

namespace signet {
namespace {
// One look at the log: a short read transaction, then the others get their turn.
constexpr std::uint64_t entries_per_look_max = 512;

log_index applied_now(const storage::environment& store) {
  auto txn = store.read();
  auto raw = storage::get<storage::table::state>(txn, {"applied"});
  if (!raw)
    return {};
  auto row = storage::applied_row::decode(raw->raw);
  return row ? row->index : log_index{};
}
} // namespace

void fanout_state::start(const storage::environment& store) {
  supervision::guard(self_);
  self_->set_down_handler([this](caf::down_msg& down) { ended(down); });
  store_ = &store;
  cursor_ = applied_ = applied_now(store);
}

fanout_actor::behavior_type fanout_state::make_behavior() {
  return {[this](const log_advanced& to) { advanced(to); },
          [this](follow_atom, const permalink& who, const caf::actor& follower, const wake_flag& flag) {
            follow(who, follower, flag);
          },
          [this](leave_atom, const permalink& who, const caf::actor& follower) { leave(who, follower); },
          [this](watch_atom, const caf::actor& watcher) { watch(watcher); },
          [this](status_asked) { return status(); }};
}

void fanout_state::advanced(const log_advanced& to) {
  applied_ = std::max(applied_, to.index);
  read_on();
}

void fanout_state::read_on() {
  if (cursor_ >= applied_)
    return;  // an earlier look has gone as far
  if (followers_.empty() && watchers_.empty()) {
    cursor_ = applied_;
    return;
  }
  std::unordered_set<permalink, id_hash> inboxes, identities;
  std::unordered_map<permalink, std::vector<std::uint64_t>, id_hash> retries;
  sessions_changed sessions;
  {
    auto txn = store_->read();
    const auto end = std::min(value(applied_), value(cursor_) + entries_per_look_max);
    while (value(cursor_) < end) {
      txn.forget_rows();
      auto record = storage::event_log::find(txn, next(cursor_));
      if (const auto kept = record ? std::nullopt : storage::event_log::find_first(txn, next(cursor_))) {  // a new node has taken a beginning
        cursor_ = log_index{value(*kept) - 1};
        continue;
      }
      if (!record)
        break;  // told of an index that this view does not hold yet; the next advance reads on
      cursor_ = next(cursor_);
      if (record->type != 1)
        continue;
      auto found = news_of(record->payload, cursor_, !followers_.empty());
      inboxes.insert(found.inboxes.begin(), found.inboxes.end());
      if (found.retried_letter != 0)
        retries[found.identities.front()].push_back(found.retried_letter);
      else
        identities.insert(found.identities.begin(), found.identities.end());
      if (found.concerns_all_bots)
        for (const auto& each : storage::read_bots(txn))
          identities.insert(each.bot);
      std::move(found.sessions.begin(), found.sessions.end(), std::back_inserter(sessions.all));
    }
  }
  if (!sessions.all.empty())
    for (const auto& each : watchers_)
      caf::anon_send(each, sessions);
  for (const auto& who : inboxes)
    wake(who, cursor_, false);
  for (const auto& who : identities)
    wake(who, cursor_, true);
  for (const auto& [bot, letters] : retries)
    wake(bot, cursor_, true, letters);
  if (cursor_ < applied_)
    self_->send(self_, log_advanced{applied_});
}

void fanout_state::wake(const permalink& who, log_index index, bool identity, const std::vector<std::uint64_t>& retried_letters) {
  auto found = followers_.find(who);
  if (found == followers_.end())
    return;
  for (const auto& one : found->second) {
    // What it has not looked at yet, it will look at then.
    if (!identity && !one.flag.raise())
      continue;
    ++wakes_;
    if (identity)
      caf::anon_send(one.handle, identity_changed{index, retried_letters});
    else
      caf::anon_send(one.handle, inbox_advanced{index});
  }
}

void fanout_state::follow(const permalink& who, const caf::actor& handle, const wake_flag& flag) {
  auto& all = followers_[who];
  if (std::none_of(all.begin(), all.end(), [&](const follower& one) { return one.handle == handle; })) {
    all.push_back({handle, flag});
    self_->monitor(handle);
    follows_.emplace(handle.address(), who);
  }
  // Something may have come between the follower's look and this message.
  if (flag.raise())
    caf::anon_send(handle, inbox_advanced{applied_});
}

void fanout_state::leave(const permalink& who, const caf::actor& follower) {
  self_->demonitor(follower.address());
  forget(who, follower.address());
}

void fanout_state::watch(const caf::actor& watcher) {
  watchers_.push_back(watcher);
  self_->monitor(watcher);
}

void fanout_state::ended(const caf::down_msg& down) {
  std::erase_if(watchers_, [&](const caf::actor& each) { return each.address() == down.source; });
  if (auto found = follows_.find(down.source); found != follows_.end())
    forget(permalink{found->second}, down.source);
}

void fanout_state::forget(const permalink& who, const caf::actor_addr& follower) {
  follows_.erase(follower);
  if (auto found = followers_.find(who); found != followers_.end()) {
    std::erase_if(found->second, [&](const auto& one) { return one.handle.address() == follower; });
    if (found->second.empty())
      followers_.erase(found);
  }
}

std::string fanout_state::status() const {
  return to_json_text(
    admin::fan_out_status{.cursor = value(cursor_), .applied = value(applied_), .followed = followers_.size(), .wakes = wakes_});
}

fanout_actor::behavior_type fanout(fanout_actor::stateful_pointer<fanout_state> self, const storage::environment* store) {
  self->state.start(*store);
  return self->state.make_behavior();
}

} // namespace signet
