#include "actors/gateway/broker/inbox_window.hpp"

#include "actors/gateway/accounts/topic_rules.hpp"

namespace signet::gateway {
namespace {

constexpr std::size_t cache_bytes_max = 4 << 20;
/// A message may be erased or expire at the node, so a copy must not be handed out much later. The documented
/// 10 s are this time in the connection, this time in the cache, and 2 s in an HTTP request.
constexpr std::chrono::seconds cache_lifetime{4};
constexpr std::uint64_t queue_age_ms_max = 30'000;
constexpr std::chrono::seconds receiver_keep_alive_period{10}, receiver_idle_max{60};

} // namespace

inbox_window::inbox_window(account_context& context)
    : context_{context}, outstanding_gauge_{context.shared.counts.messages_unacknowledged},
      unsaved_gauge_{context.shared.counts.acknowledgements_queued} {}

inbox_window::~inbox_window() { forget_socket(); }

void inbox_window::add(const consumer_ptr& consumer) { members_.try_emplace(consumer.get(), member{consumer}); }

void inbox_window::add_from_start(const consumer_ptr& consumer) {
  add(consumer);
  for (const auto& each : std::exchange(to_settle_, {}))
    settle(each);
  if (in({}) > cache_expires_)
    drop_cache();
  if (is_cache_complete_)
    return give(consumer.get(), {cache_.begin(), cache_.end()});
  read_again();
}

void inbox_window::read_again() {
  drop_cache();
  is_cache_complete_ = must_rewind_ = true;
}

void inbox_window::find_end(const consumer_ptr& consumer) {
  if (const auto found = members_.find(consumer.get()); found != members_.end())
    found->second.seeks_end = seeks_end_ = true;
}

void inbox_window::remove(const inbox_consumer* consumer) {
  if (members_.erase(consumer) > 0)
    last_used_ = in({});
}

std::vector<const inbox_consumer*> inbox_window::consumers() const {
  std::vector<const inbox_consumer*> out;
  for (const auto& [consumer, state] : members_)
    out.push_back(consumer);
  return out;
}

void inbox_window::give(const inbox_consumer* to, const std::vector<received_ptr>& messages) {
  const auto found = members_.find(to);
  if (found == members_.end())
    return;
  std::vector<received_ptr> matching;
  for (const auto& each : messages)
    if (to->matches(*each) && found->second.given.insert(each->id).second)
      matching.push_back(each);
  if (matching.empty())
    return;
  if (!behind_since_)
    behind_since_ = system_clock().wall();
  consumer_ptr { found->second.consumer } -> take(std::move(matching));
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
  last_used_ = in({});
}

bool inbox_window::is_ready(const waiter& which) const {
  if (is_cursor_behind_ && wants_messages())
    return false;
  return std::ranges::none_of(which.sought, [&](const message_id& each) { return sought_.contains(each); });
}

void inbox_window::settle(const message_id& id) {
  if (outstanding_.erase(id) == 0)
    return;
  ++context_.shared.counts.messages_acknowledged;
  to_save_.insert(id);
  for (auto& [consumer, state] : members_)
    state.given.erase(id);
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

bool inbox_window::wants_messages() const {
  return (!members_.empty() || !sought_.empty() || is_cursor_behind_) && !context_.shared.is_stopping &&
         std::ranges::none_of(members_, [](const auto& each) { return each.first->is_full(); });
}

void inbox_window::advance() {
  for (const auto& each : std::exchange(to_settle_, {}))
    settle(each);
  outstanding_gauge_.set(outstanding_.size());
  unsaved_gauge_.set(to_save_.size() + saving_);
  track_pause();
  if (is_running_ || is_backing_off_)
    return;
  const bool must_save =
      !to_save_.empty() || std::ranges::any_of(waiters_, [&](const waiter& each) { return is_ready(each); });
  const bool may_read = socket_ < 0 || must_rewind_ || seeks_end_ || !sought_.empty() || is_cursor_behind_;
  if (const bool wants = (must_save || may_read) && wants_messages(); wants || must_save)
    start_step(wants);
}

void inbox_window::track_pause() {
  if (!receiver_ || socket_ >= 0) { // nothing waits
    pause_ = {};
    return;
  }
  const auto now = system_clock().wall();
  if (const auto since = std::exchange(pause_.since, std::nullopt)) // a clock that has stepped back reaches the limit
    pause_.total_ms += std::min(value(now) - value(*since), queue_age_ms_max);
  if (is_backing_off_ || !wants_messages())
    pause_.since = now;
  pause_.is_unattended = pause_.is_unattended || is_backing_off_ || members_.empty();
}

bool inbox_window::has_paused_too_long() const {
  return pause_.is_unattended ? std::chrono::milliseconds{pause_.total_ms} >= cache_lifetime
                              : pause_.total_ms >= queue_age_ms_max;
}

void inbox_window::start_step(bool wants) {
  forget_socket();
  if (!receiver_)
    receiver_ = std::make_shared<message_receiver>(context_.shared.access, context_.shared.names);
  for (auto& each : std::exchange(waiters_, {}))
    (is_ready(each) ? waiters_in_step_ : waiters_).push_back(std::move(each));
  saving_ = to_save_.size();
  read_request request{std::exchange(to_save_, {}), std::exchange(must_rewind_, false)};
  request.discards_waiting = wants && has_paused_too_long();
  request.wants_messages = wants;
  if (request.discards_waiting)
    pause_ = {};
  request.finds_end = wants && (std::exchange(seeks_end_, false) || !sought_.empty() || is_cursor_behind_);
  if (request.finds_end) {
    sought_in_step_ = sought_;
    for (auto& [consumer, state] : members_)
      state.is_in_step = true;
  }
  is_running_ = true;
  context_.run_blocking(
      context_.shared.node_threads,
      [receiver = receiver_, config = context_.config, request] { return receiver->run(*config, request); },
      [this, acknowledged = request.acknowledged](read_result done) { finish_step(std::move(done), acknowledged); });
}

void inbox_window::finish_step(read_result done, const std::set<message_id>& acknowledged) {
  is_running_ = false;
  saving_ = 0;
  next_keep_alive_ = in(receiver_keep_alive_period);
  if (!done.acknowledged)
    to_save_.insert(acknowledged.begin(), acknowledged.end());
  is_cursor_behind_ = done.is_cursor_behind;
  for (auto& each : std::exchange(waiters_in_step_, {})) {
    if (done.acknowledged && is_cursor_behind_ && wants_messages())
      waiters_.push_back(std::move(each));
    else
      each.then(done.acknowledged);
  }
  const bool was_seeking =
      !sought_in_step_.empty() || std::ranges::any_of(members_, [](const auto& each) { return each.second.seeks_end; });
  take_messages(std::move(done.messages));
  if (!done.read || (done.is_at_end && !must_rewind_))
    report_end(done.read);
  sought_in_step_.clear();
  seeks_end_ = was_seeking && std::ranges::any_of(members_, [](const auto& each) { return each.second.seeks_end; });
  failures_ = done.read ? 0 : failures_ + 1;
  if (!done.read) {
    if (outstanding_.size() >= client_core::inbox::unacknowledged_max)
      log_warning("too_many_unacknowledged", context_.subject(),
                  log_field("next",
                            "acknowledge the inbox with QoS 1 or over HTTP, or discard a sender's messages with "
                            "signet gateway set --ignore from/SENDER/#"));
    else
      log_warning("receiving_stalled", context_.subject(), log_field("reason", render(done.read.error())));
    is_backing_off_ = true;
    context_.post([this] { is_backing_off_ = false; }, retry_delay(done.read.error(), failures_));
  }
  if (!done.read && client_core::is_login_denied(done.read.error())) { // the identity may have new keys
    receiver_.reset();
    outstanding_.clear();
    to_save_.clear();
    is_cursor_behind_ = false;
    drop_cache();
    for (auto& [consumer, state] : members_)
      state.given.clear();
  }
  if ((socket_ = done.socket) >= 0)
    context_.shared.sockets.watch(socket_, [this, post = context_.post] { post([this] { forget_socket(); }, {}); });
}

void inbox_window::take_messages(std::vector<received_ptr> messages) {
  std::erase_if(messages, [&](const received_ptr& each) {
    if (to_save_.contains(each->id))
      return true;
    outstanding_.insert(each->id);
    const bool is_ignored =
        !each->message.author.empty() &&
        ignores_incoming(*context_.config, topic_for(*context_.config, each->author, each->from, each->message.type));
    if (sought_.erase(each->id) + sought_.erase({each->id.first, {}}) == 0 && !is_ignored)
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
    cache_expires_ = in(cache_lifetime);
  for (const auto& each : messages) {
    cache_.push_back(each);
    cache_bytes_ += each->size_bytes();
  }
  for (const auto* each : consumers())
    give(each, messages);
}

void inbox_window::report_end(const status& how) {
  for (const auto& each : sought_in_step_)
    sought_.erase(each);
  if (!how) {
    sought_.clear();
    for (const auto& each : std::exchange(waiters_, {}))
      each.then(how);
  }
  for (const auto* each : consumers())
    if (const auto found = members_.find(each);
        found != members_.end() && (found->second.is_in_step || !how) && std::exchange(found->second.seeks_end, false))
      consumer_ptr { found->second.consumer } -> on_end(how);
}

void inbox_window::forget_socket() {
  if (socket_ >= 0)
    context_.shared.sockets.forget(std::exchange(socket_, -1));
}

/// Messages grow old in the queue of a slow consumer, and in the connection while that consumer is full. The wall clock
/// also counts the time for which the machine was suspended, and a step backwards only causes an early repeat.
void inbox_window::limit_queue_age() {
  if (std::ranges::none_of(members_,
                           [](const auto& each) { return each.first->has_queued() || each.first->is_full(); }))
    return behind_since_.reset();
  const auto now = system_clock().wall();
  behind_since_ = behind_since_.value_or(now);
  if (value(now) - value(*behind_since_) < queue_age_ms_max)
    return;
  behind_since_.reset();
  log_warning("inbox_read_again", context_.subject(), log_field("reason", "a reader has been behind for 30 s"));
  for (auto& [consumer, state] : members_)
    for (const auto& each : state.consumer->give_back())
      state.given.erase(each);
  read_again();
}

void inbox_window::tick() {
  limit_queue_age();
  if (in({}) > cache_expires_)
    drop_cache();
  if (!receiver_ || is_running_ || is_backing_off_)
    return;
  if (members_.empty() && waiters_.empty() && !is_cursor_behind_ && in({}) > last_used_ + receiver_idle_max) {
    forget_socket();
    // Closing the connection may block.
    context_.shared.node_threads.run([closed = std::exchange(receiver_, nullptr)] {});
    outstanding_.clear();
    is_cache_complete_ = true;
  } else if (in({}) > next_keep_alive_) {
    start_step(wants_messages());
  }
}

} // namespace signet::gateway
