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
constexpr std::chrono::seconds receiver_keep_alive_period{10}, inbox_tick_period{5};
/// Saving costs a flush and a round trip, which would delay the next message. The readers' positions do not wait.
constexpr std::chrono::milliseconds history_save_period{50};

std::chrono::milliseconds receiver_idle_max() {
  return std::chrono::milliseconds{test_value("SIGNET_TEST_RECEIVER_IDLE_MS", 60'000)};
}

bool ignores_message(const account_config& account, const received& what) {
  if (what.message.author.empty() || what.message.type == bot_publish_type)
    return false;
  if (what.may_become_readable()) // its type, and so its topic, is not known yet
    return ignores_author(account, what.author, what.from);
  return ignores_incoming(account, topic_for(account, what.author, what.from, what.message.type));
}

} // namespace

inbox_window::inbox_window(account_context& context)
    : context_{context}, readers_{context}, consumers_{context, readers_},
      unsettled_{context, readers_, consumers_, std::bind_front(&inbox_window::on_removed, this)}, sought_{context},
      outstanding_gauge_{context.shared.counts.messages_unacknowledged},
      unsaved_gauge_{context.shared.counts.acknowledgements_queued} {}

void inbox_window::add(const consumer_ptr& consumer) {
  consumers_.add(consumer);
  readers_.note_active(consumer->reader());
}

void inbox_window::add_from_start(const consumer_ptr& consumer) {
  add(consumer);
  must_follow_progress_ = must_follow_progress_ || consumer->wants_progress();
  take_answers();
  // The settings may have changed, and a message is discarded only while it is read.
  const auto is_ignored = [&](const received_ptr& each) { return ignores_message(*context_.config, *each); };
  if (context_.now() > cache_expires_ || std::ranges::any_of(cache_, is_ignored))
    drop_cache();
  if (const auto [first, is_cached] = unsettled_.find_needed(*consumer, cache_); !is_cached)
    read_again(first);
  else
    consumers_.give(consumer.get(), {cache_.begin(), cache_.end()});
}

void inbox_window::read_again(std::uint64_t from) {
  drop_cache();
  rewind_from_ = std::min({from, rewind_from_.value_or(from), unsettled_.next_position()});
}

void inbox_window::offer_again(const consumer_ptr& consumer, const message_id& id) {
  consumers_.forget(consumer.get(), id);
  add_from_start(consumer);
}

void inbox_window::remove(const inbox_consumer* consumer) {
  const auto reader = consumer->reader();
  if (!consumers_.remove(consumer))
    return;
  last_used_ = context_.now();
  readers_.note_active(reader);
}

void inbox_window::seek(const std::string& reader, const message_id& id) {
  sought_.add(id, reader);
  if (const auto first = readers_.first_set_aside(reader); first != UINT64_MAX)
    read_again(first);
}

void inbox_window::acknowledge_with_commit(const std::string& reader, const message_id& id, bool may_be_unread) {
  needs_commit_ = true;
  if (unsettled_.contains(id))
    acknowledge(reader, id);
  else if (may_be_unread && !to_save_.contains(id) && !saving_.contains(id))
    seek(reader, id);
}

void inbox_window::acknowledge_durably(const std::string& reader, const std::vector<message_id>& ids,
                                       std::function<void(const status&)> then) {
  constexpr std::size_t waiters_max = 1'024;
  if (waiters_.size() >= waiters_max)
    return then(fail(ec::overloaded, "another consumer of this account is not taking its messages"));
  auto& added = waiters_.emplace_back(waiter{{}, std::move(then)});
  for (const auto& each : ids)
    if (const auto known = unsettled_.find(each))
      acknowledge(reader, *known);
    else if (!to_save_.contains(each))
      seek(reader, added.sought.emplace_back(each));
  last_used_ = context_.now();
}

bool inbox_window::is_ready(const waiter& which) {
  return which.commit && context_.is_durable(*which.commit) && !(is_cursor_behind_ && wants_messages());
}

/// The receiver's history stays on this machine, and hides a message from it. If it were ahead of the positions in the
/// cluster, a former holder of the lease could skip a message that the next machine delivers again.
void inbox_window::on_removed(const message_id& id, bool is_settled) {
  const bool is_replicated = context_.shared.disk.is_replicated();
  if (is_settled && is_replicated && to_save_.empty()) // the next commit of other changes is likely to come first
    next_save_ = context_.now() + history_save_period;
  if (is_settled)
    to_save_.emplace(id, is_replicated ? context_.last_commit() + 1 : 0);
  else
    to_set_aside_.insert(id);
  generation_ += is_settled ? 0 : 1;
  if (const auto cached = std::ranges::find(cache_, id, &received::id); cached != cache_.end()) {
    cache_bytes_ -= (*cached)->size_bytes();
    cache_.erase(cached);
  }
}

bool inbox_window::has_savable() const {
  return std::ranges::any_of(to_save_, [&](const auto& each) { return context_.is_durable(each.second); });
}

void inbox_window::begin_saving() {
  for (const auto& [id, commit] : to_save_)
    if (context_.is_durable(commit))
      saving_.insert(id);
  std::erase_if(to_save_, [&](const auto& each) { return context_.is_durable(each.second); });
  next_save_ = context_.now() + history_save_period;
}

void inbox_window::drop_cache() {
  cache_.clear();
  cache_bytes_ = 0;
}

void inbox_window::take_answers() {
  for (const auto& [reader, id, declines] : std::exchange(answers_, {}))
    declines ? unsettled_.decline(id, reader) : unsettled_.acknowledge(id, reader);
}

void inbox_window::expire_readers() {
  readers_.expire(
      [connected = consumers_.reader_names()](const std::string& name) { return connected.contains(name); });
}

void inbox_window::save() {
  take_answers();
  if (readers_.take_change()) {
    unsettled_.review();
    const auto first = readers_.first_set_aside(every_reader);
    must_review_ = must_review_ || (readers_.has_taken() && (first != UINT64_MAX || !has_read_));
    if (must_review_ && first != UINT64_MAX)
      read_again(first);
  }
  unsettled_.raise_floor();
  const bool is_awaited = std::exchange(needs_commit_, false) || !waiters_.empty();
  context_.add_changes(readers_.save(), is_awaited);
  const auto is_uncommitted = [&](const auto& each) { return each.second > context_.last_commit(); };
  if (!to_save_.empty() && context_.is_due(next_save_) && std::ranges::all_of(to_save_, is_uncommitted))
    context_.commit_everything();
  for (auto& each : waiters_)
    if (!each.commit && std::ranges::none_of(each.sought, [&](const message_id& id) { return sought_.contains(id); }))
      each.commit = context_.commit_everything();
}

bool inbox_window::seeks_end() const { return !sought_.is_empty() || is_cursor_behind_ || must_review_; }

bool inbox_window::wants_messages() {
  using enum inbox_consumers::demand;
  const auto demand = consumers_.find_demand();
  return !context_.shared.is_stopping && demand != pause && (demand == more || seeks_end());
}

void inbox_window::advance() {
  while (is_connected_ && context_.is_due(next_tick_))
    tick();
  for (const auto& each : consumers_.resume_ready())
    add_from_start(each);
  save();
  outstanding_gauge_.set(unsettled_.size());
  unsaved_gauge_.set(to_save_.size() + saving_.size());
  track_pause();
  if (is_running_ || !context_.is_due(retry_at_))
    return;
  const bool must_save = (!to_save_.empty() && context_.is_due(next_save_) && has_savable()) ||
                         std::ranges::any_of(waiters_, [&](const waiter& each) { return is_ready(each); });
  const bool must_run = must_save || (is_connected_ && context_.is_due(next_keep_alive_));
  const bool may_read = !is_idle_ || rewind_from_ || must_follow_progress_ || consumers_.seeks_end() || seeks_end();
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
  if ((context_.now() >= next_save_ || !waiters_in_step_.empty() || rewind_from_) && has_savable())
    begin_saving();
  read_request request{saving_, std::exchange(to_set_aside_, {}), std::exchange(rewind_from_, std::nullopt)};
  if (request.rewinds_from) // from here on, the window expects these messages again
    unsettled_.note_rewind(*request.rewinds_from);
  request.discards_waiting = wants && has_paused_too_long();
  request.wants_messages = wants;
  request.wants_progress = consumers_.wants_progress();
  must_follow_progress_ = false;
  if (request.discards_waiting)
    pause_ = {};
  request.finds_end = wants && (consumers_.seeks_end() || seeks_end());
  reviews_in_step_ = request.finds_end && must_review_;
  if (request.finds_end) {
    sought_in_step_ = sought_.ids();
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
  if (done.start && !take_start(*done.start))
    return;
  if (!done.progress.empty())
    consumers_.give_progress(done.progress);
  take_messages(done.messages);
  for (const auto& each : keep_late_replies(context_, done.messages))
    acknowledge(clean_reader, each);
  if (!done.read || (done.is_at_end && !rewind_from_))
    report_end(done.read);
  sought_in_step_.clear();
  failures_ = done.read ? 0 : failures_ + 1;
  if (!done.read)
    note_failure(done.read.error());
}

/// False: the positions have changed, and the receiver starts again.
bool inbox_window::take_start(const inbox_start& start) {
  if (readers_.take_history(start.history) && has_read_) {
    close_receiver();
    retry_at_ = context_.now() + std::chrono::milliseconds{100};
    return false;
  }
  has_read_ = true;
  readers_.raise_floor(start.acknowledged + 1);
  return true;
}

void inbox_window::finish_saving(const status& how) {
  if (!how)
    for (const auto& each : saving_)
      to_save_.emplace(each, 0);
  saving_.clear();
  for (auto& each : std::exchange(waiters_in_step_, {})) {
    if (how && is_cursor_behind_ && wants_messages())
      waiters_.push_back(std::move(each));
    else
      each.then(how);
  }
}

void inbox_window::note_failure(const error& why) {
  log_cluster_problem("receiving_stalled", context_.subject(), why);
  retry_at_ = context_.now() + retry_delay(why, failures_, context_.shared.random);
  if (client_core::is_login_denied(why)) // the identity may have new keys
    close_receiver();
}

void inbox_window::close_receiver() {
  context_.out.close_receiver();
  take_answers();
  is_connected_ = is_idle_ = is_cursor_behind_ = has_read_ = false;
  generation_ += unsettled_.size() == 0 ? 0 : 1;
  unsettled_.clear();
  to_save_.clear();
  to_set_aside_.clear();
  rewind_from_.reset();
  drop_cache();
  consumers_.forget_all();
}

void inbox_window::take_message(const received& message) {
  if (message.may_become_readable() && !unsettled_.contains(message.id))
    log_warning("message_key_missing", context_.subject(),
                " message=" + id_text(message.id) +
                    log_field("next", "it stays in the inbox; restore a newer backup and restart, or discard it with "
                                      "DELETE /v1/inbox/ID?all=true"));
  to_set_aside_.erase(message.id);
  unsettled_.add(message);
  // A message that was deleted after a client had read it comes with a position in its id.
  for (const auto& id : {message.id, message_id{message.id.first, {}}})
    for (const auto& reader : sought_.take(id)) {
      needs_commit_ = true;
      unsettled_.acknowledge(message.id, reader);
    }
  if (unsettled_.contains(message.id) && ignores_message(*context_.config, message)) {
    ++context_.shared.counts.messages_ignored;
    unsettled_.settle(message.id);
  }
}

void inbox_window::take_messages(std::vector<received_ptr> messages) {
  for (const auto& each : messages)
    take_message(*each);
  std::erase_if(messages, [&](const received_ptr& each) { return !unsettled_.contains(each->id); });
  if (!rewind_from_ && !messages.empty()) {
    if (cache_bytes_ > cache_bytes_max ||
        (!cache_.empty() && cache_.back()->message.position >= messages.front()->message.position))
      drop_cache();
    if (cache_.empty())
      cache_expires_ = context_.now() + cache_lifetime;
    for (const auto& each : messages) {
      cache_.push_back(each);
      cache_bytes_ += each->size_bytes();
    }
    consumers_.give_to_all(messages);
  }
  unsettled_.limit_memory();
}

void inbox_window::report_end(const status& how) {
  if (how) {
    for (const auto& each : sought_in_step_)
      sought_.take(each);
    must_review_ = must_review_ && !reviews_in_step_;
  } else {
    for (const auto& each : std::exchange(waiters_, {}))
      each.then(how);
  }
  consumers_.report_end(how);
}

void inbox_window::tick() {
  const auto now = context_.now();
  next_tick_ = now + inbox_tick_period;
  consumers_.limit_queue_age();
  if (consumers_.skips_deleted())
    unsettled_.settle_expired();
  if (!consumers_.is_empty() || now < last_used_ + inbox_tick_period)
    unsettled_.discard_unwanted(false);
  if (now > cache_expires_)
    drop_cache();
  const bool has_work = is_running_ || seeks_end() || !waiters_.empty() || !to_save_.empty();
  if (consumers_.is_empty() && !has_work && now > last_used_ + receiver_idle_max())
    close_receiver();
}

} // namespace signet::gateway
