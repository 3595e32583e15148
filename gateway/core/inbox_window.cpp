#include "gateway/core/inbox_window.hpp"

#include "gateway/accounts/topic_rules.hpp"
#include "gateway/core/late_replies.hpp"
#include "messages/util/test_values.hpp"

#include <cassert>

namespace signet::gateway {
namespace {

constexpr std::size_t cache_bytes_max = 4 << 20;
/// A message may be erased or expire at the node, so a copy must not be handed out much later. The documented
/// 10 s are this time in the connection, this time in the cache, and 2 s in an HTTP request.
constexpr std::chrono::seconds cache_lifetime{4};
constexpr std::chrono::seconds receiver_keep_alive_period{10};

std::chrono::milliseconds receiver_idle_max() {
  return std::chrono::milliseconds{test_value("SIGNET_TEST_RECEIVER_IDLE_MS", 60'000)};
}

bool ignores_message(const account_config& account, const received& what) {
  if (what.message.author.empty())
    return false;
  if (what.may_become_readable()) // its type, and so its topic, is not known yet
    return ignores_author(account, what.author, what.from);
  return ignores_incoming(account, topic_for(account, what.author, what.from, what.message.type));
}

} // namespace

inbox_window::inbox_window(account_context& context)
    : context_{context}, consumers_{context}, stored_{context}, sought_{stored_.all()},
      outstanding_gauge_{context.shared.counts.messages_unacknowledged},
      unsaved_gauge_{context.shared.counts.acknowledgements_queued} {}

void inbox_window::add_from_start(const consumer_ptr& consumer) {
  add(consumer);
  must_follow_progress_ = must_follow_progress_ || consumer->wants_progress();
  settle_acknowledged();
  // The settings may have changed, and a message is discarded only while it is read.
  const auto is_ignored = [&](const received_ptr& each) { return ignores_message(*context_.config, *each); };
  if (context_.now() > cache_expires_ || std::ranges::any_of(cache_, is_ignored))
    drop_cache();
  if (is_cache_complete_)
    return consumers_.give(consumer.get(), {cache_.begin(), cache_.end()});
  read_again();
}

void inbox_window::read_again() {
  drop_cache();
  is_cache_complete_ = must_rewind_ = true;
}

void inbox_window::offer_again(const consumer_ptr& consumer, const message_id& id) {
  consumers_.forget(consumer.get(), id);
  add_from_start(consumer);
}

void inbox_window::remove(const inbox_consumer* consumer) {
  if (consumers_.remove(consumer))
    last_used_ = context_.now();
}

void inbox_window::acknowledge_with_commit(const message_id& id, bool may_be_unread) {
  const bool is_known = outstanding_.contains(id) || to_save_.contains(id) || saving_.contains(id);
  if (!is_known && !may_be_unread) // another consumer was first
    return;
  stored_.add(id);
  is_known ? acknowledge(id) : void(sought_.insert(id));
}

void inbox_window::acknowledge_durably(const std::vector<message_id>& ids, std::function<void(const status&)> then) {
  constexpr std::size_t waiters_max = 1'024;
  if (waiters_.size() >= waiters_max)
    return then(fail(ec::overloaded, "another consumer of this account is not taking its messages"));
  auto& added = waiters_.emplace_back(waiter{{}, std::move(then)});
  for (const auto& each : ids) {
    if (!outstanding_.contains(each) && !to_save_.contains(each))
      sought_.insert(added.sought.emplace_back(each));
    settle(each);
    // The message may have been deleted since the client read it. Its id then has a position.
    const auto reference = outstanding_.lower_bound(each);
    if (value(each.second) == 0 && reference != outstanding_.end() && reference->first == each.first)
      settle(message_id{*reference});
  }
  last_used_ = context_.now();
}

bool inbox_window::is_ready(const waiter& which) {
  if (is_cursor_behind_ && wants_messages())
    return false;
  return std::ranges::none_of(which.sought, [&](const message_id& each) { return sought_.contains(each); });
}

void inbox_window::settle(const message_id& id) {
  if (outstanding_.erase(id) == 0)
    return;
  expiring_.erase(id);
  ++context_.shared.counts.messages_acknowledged;
  to_save_.insert(id);
  consumers_.forget(id);
  if (const auto cached = std::ranges::find(cache_, id, &received::id); cached != cache_.end()) {
    cache_bytes_ -= (*cached)->size_bytes();
    cache_.erase(cached);
  }
  is_cache_complete_ = is_cache_complete_ || outstanding_.empty();
}

void inbox_window::drop_cache() {
  is_cache_complete_ = is_cache_complete_ && cache_.empty();
  cache_.clear();
  cache_bytes_ = 0;
}

void inbox_window::settle_acknowledged() {
  for (const auto& each : std::exchange(to_settle_, {}))
    settle(each);
}

/// A subscriber would skip these when it next connects. Until then, they would hold the cursor.
void inbox_window::settle_expired() {
  if (expiring_.empty() || !consumers_.skips_deleted())
    return;
  for (const auto& [id, expires] : expiring_) {
    if (context_.now() <= expires)
      continue;
    ++context_.shared.counts.messages_unreadable;
    log_warning("message_unreadable", context_.subject(), " message=" + id_text(id) + log_field("reason", "gone"));
    acknowledge(id);
  }
  settle_acknowledged();
}

bool inbox_window::wants_messages() {
  using enum inbox_consumers::demand;
  const auto demand = consumers_.find_demand();
  return !context_.shared.is_stopping && demand != pause && (demand == more || !sought_.empty() || is_cursor_behind_);
}

void inbox_window::advance() {
  settle_acknowledged();
  while (is_connected_ && context_.is_due(next_tick_))
    tick();
  if (consumers_.resume_ready())
    read_again();
  outstanding_gauge_.set(outstanding_.size());
  unsaved_gauge_.set(to_save_.size() + saving_.size());
  track_pause();
  if (is_running_ || !context_.is_due(retry_at_))
    return;
  const bool must_save =
      !to_save_.empty() || std::ranges::any_of(waiters_, [&](const waiter& each) { return is_ready(each); });
  const bool must_run = must_save || (is_connected_ && context_.is_due(next_keep_alive_));
  const bool may_read = !is_idle_ || must_rewind_ || must_follow_progress_ || consumers_.seeks_end() ||
                        !sought_.empty() || is_cursor_behind_;
  if (const bool wants = (must_run || may_read) && wants_messages(); wants || must_run)
    start_step(wants);
}

void inbox_window::track_pause() {
  if (!is_connected_ || is_idle_) { // nothing waits
    pause_ = {};
    return;
  }
  const auto now = context_.wall();
  if (const auto since = std::exchange(pause_.since, std::nullopt)) // a clock that has stepped back reaches the limit
    pause_.total_ms += std::min(value(now) - value(*since), queue_age_ms_max);
  const bool is_backing_off = context_.now() < retry_at_;
  if (is_backing_off || !wants_messages())
    pause_.since = now;
  pause_.is_unattended = pause_.is_unattended || is_backing_off || consumers_.is_empty();
}

bool inbox_window::has_paused_too_long() const {
  return pause_.is_unattended ? std::chrono::milliseconds{pause_.total_ms} >= cache_lifetime
                              : pause_.total_ms >= queue_age_ms_max;
}

void inbox_window::start_step(bool wants) {
  assert(!is_running_ && saving_.empty() && waiters_in_step_.empty());
  is_connected_ = is_running_ = true;
  is_idle_ = false;
  for (auto& each : std::exchange(waiters_, {}))
    (is_ready(each) ? waiters_in_step_ : waiters_).push_back(std::move(each));
  saving_ = std::exchange(to_save_, {});
  read_request request{saving_, std::exchange(must_rewind_, false)};
  request.discards_waiting = wants && has_paused_too_long();
  request.wants_messages = wants;
  request.wants_progress = consumers_.wants_progress();
  must_follow_progress_ = false;
  if (request.discards_waiting)
    pause_ = {};
  request.finds_end = wants && (consumers_.seeks_end() || !sought_.empty() || is_cursor_behind_);
  if (request.finds_end) {
    sought_in_step_ = sought_;
    consumers_.begin_search();
  }
  context_.out.read(std::move(request));
}

void inbox_window::finish_step(read_result done) {
  assert(is_running_);
  is_running_ = false;
  is_idle_ = done.socket >= 0;
  is_cursor_behind_ = done.is_cursor_behind;
  next_keep_alive_ = context_.now() + receiver_keep_alive_period;
  finish_saving(done.acknowledged);
  if (!done.progress.empty())
    consumers_.give_progress(done.progress);
  take_messages(done.messages);
  keep_late_replies(context_, done.messages);
  if (!done.read || (done.is_at_end && !must_rewind_))
    report_end(done.read);
  sought_in_step_.clear();
  failures_ = done.read ? 0 : failures_ + 1;
  if (!done.read)
    note_failure(done.read.error());
}

void inbox_window::finish_saving(const status& how) {
  for (const auto& each : std::exchange(saving_, {}))
    how ? stored_.remove(each) : void(to_save_.insert(each));
  for (auto& each : std::exchange(waiters_in_step_, {})) {
    if (how && is_cursor_behind_ && wants_messages())
      waiters_.push_back(std::move(each));
    else
      each.then(how);
  }
}

void inbox_window::note_failure(const error& why) {
  if (outstanding_.size() >= test_value("SIGNET_TEST_UNACKNOWLEDGED_MAX", client_core::inbox::unacknowledged_max))
    log_warning("too_many_unacknowledged", context_.subject(),
                log_field("next", "acknowledge the inbox with QoS 1 or over HTTP, or discard a sender's messages with "
                                  "signet gateway set --ignore from/SENDER/#"));
  else
    log_warning("receiving_stalled", context_.subject(), log_field("reason", render(why)));
  retry_at_ = context_.now() + retry_delay(why, failures_, context_.shared.random);
  if (client_core::is_login_denied(why)) // the identity may have new keys
    close_receiver();
  sought_.clear();
  std::ranges::set_difference(stored_.all(), to_save_, std::inserter(sought_, sought_.end()));
}

void inbox_window::close_receiver() {
  context_.out.close_receiver();
  is_connected_ = is_idle_ = is_cursor_behind_ = false;
  generation_ += outstanding_.empty() ? 0 : 1;
  outstanding_.clear();
  expiring_.clear();
  to_save_.clear();
  drop_cache();
  is_cache_complete_ = true;
  consumers_.forget_all();
}

/// A message that was deleted after a client had read it comes with a position in its id.
bool inbox_window::take_sought(const message_id& id) {
  const message_id before_deletion{id.first, {}};
  if (id == before_deletion || sought_.erase(before_deletion) == 0)
    return sought_.erase(id) > 0;
  stored_.remove(before_deletion);
  return true;
}

void inbox_window::take_messages(std::vector<received_ptr> messages) {
  std::erase_if(messages, [&](const received_ptr& each) {
    if (to_save_.contains(each->id))
      return true;
    if (outstanding_.insert(each->id).second && each->may_become_readable())
      log_warning(
          "message_key_missing", context_.subject(),
          " message=" + id_text(each->id) +
              log_field(
                  "next",
                  "it stays in the inbox; restore a newer backup and restart, or discard it with DELETE /v1/inbox/ID"));
    if (each->expires != deadline::max())
      expiring_.emplace(each->id, each->expires);
    const bool is_ignored = ignores_message(*context_.config, *each);
    if (!take_sought(each->id) && !is_ignored)
      return false;
    context_.shared.counts.messages_ignored += is_ignored ? 1 : 0;
    settle(each->id);
    return true;
  });
  if (must_rewind_ || messages.empty())
    return;
  if (cache_bytes_ > cache_bytes_max)
    drop_cache();
  if (cache_.empty())
    cache_expires_ = context_.now() + cache_lifetime;
  for (const auto& each : messages) {
    cache_.push_back(each);
    cache_bytes_ += each->size_bytes();
  }
  consumers_.give_to_all(messages);
}

void inbox_window::report_end(const status& how) {
  for (const auto& each : sought_in_step_)
    if (how && sought_.erase(each) > 0)
      stored_.remove(each);
  if (!how)
    for (const auto& each : std::exchange(waiters_, {}))
      each.then(how);
  consumers_.report_end(how);
}

void inbox_window::tick() {
  const auto now = context_.now();
  next_tick_ = now + std::chrono::seconds{5};
  consumers_.limit_queue_age();
  settle_expired();
  if (now > cache_expires_)
    drop_cache();
  const bool has_work = is_running_ || is_cursor_behind_ || !waiters_.empty() || !to_save_.empty() || !sought_.empty();
  if (consumers_.is_empty() && !has_work && now > last_used_ + receiver_idle_max())
    close_receiver();
}

} // namespace signet::gateway
