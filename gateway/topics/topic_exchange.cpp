#include "gateway/topics/topic_exchange.hpp"

#include "gateway/accounts/topic_rules.hpp"

namespace signet::gateway {

topic_exchange::topic_exchange(store& disk, const clock_source& clock, metrics& counts)
    : disk_{disk}, clock_{clock}, counts_{counts}, log_{counts.topic_bytes} {
  std::vector<row_change> rows;
  const auto find_source = [this](const account_id& id) { return find_member(id).source; };
  for (const auto& each : log_.load(disk.read(), find_source, rows))
    pins_[each] = UINT64_MAX;
  write(std::move(rows));
  given_position_ = log_.last_position();
}

topic_exchange::member& topic_exchange::find_member(const account_id& account) {
  auto& found = members_[account];
  if (!found.source)
    found.source = std::make_shared<topic_source>(account);
  return found;
}

void topic_exchange::write(std::vector<row_change> rows) {
  if (!rows.empty())
    commit_rows(disk_, std::move(rows), false, nullptr);
}

void topic_exchange::configure(const account_config_ptr& account) {
  const std::lock_guard lock{mutex_};
  auto& changed = find_member(account->id);
  changed.is_served = true;
  const auto earlier = changed.source->config.exchange(account);
  if (const auto pin = pins_.find(account->id); pin != pins_.end())
    pin->second = UINT64_MAX;
  if (changed.source->retained_bytes == 0 || (earlier && earlier->publish == account->publish))
    return;
  std::vector<row_change> rows;
  log_.end_retained(
      [&](const local_message& each) {
        return each.source == changed.source && !shares_topic(*account, each.packet.topic);
      },
      rows);
  write(std::move(rows));
}

void topic_exchange::stop_serving(const account_id& account) {
  const std::lock_guard lock{mutex_};
  find_member(account).is_served = false;
}

void topic_exchange::remove(const account_id& account) {
  const std::lock_guard lock{mutex_};
  auto& removed = find_member(account);
  removed.is_served = false;
  removed.source->config = std::make_shared<const account_config>();
  pins_.erase(account);
  std::vector<row_change> rows;
  log_.erase_source(*removed.source, rows);
  write(std::move(rows));
}

void topic_exchange::erase_unused() {
  constexpr std::uint64_t expiry_check_period_ms = 60'000;
  const std::lock_guard lock{mutex_};
  const auto now = clock_.wall();
  std::uint64_t pinned = 0;
  for (auto& [account, position] : pins_) {
    if (!find_member(account).is_served)
      position = std::min(position, log_.last_position());
    pinned = std::max(pinned, position);
  }
  std::vector<row_change> rows;
  if (now >= next_expiry_check_) {
    next_expiry_check_ = wall_ms{value(now) + expiry_check_period_ms};
    log_.end_retained([&](const local_message& each) { return each.has_expired(now); }, rows);
  }
  log_.erase_unused(pinned, now, rows);
  write(std::move(rows));
}

bool topic_exchange::must_store(const local_message& message) {
  if (message.packet.retain || message.packet.quality == mqtt::qos::at_most_once)
    return message.packet.retain;
  bool is_needed = std::ranges::contains(pins_ | std::views::values, UINT64_MAX);
  durable_subscriptions_.for_each_match(message.packet.topic, [&](const auto&) { is_needed = true; });
  return is_needed;
}

bool topic_exchange::needs_row(const local_message& message) {
  const std::lock_guard lock{mutex_};
  return must_store(message);
}

void topic_exchange::publish(const account_id& from, std::vector<topic_publish> messages, const committer& commit) {
  const std::lock_guard lock{mutex_};
  const auto source = find_member(from).source;
  // Its rule may have ended since the account accepted them.
  std::erase_if(messages, [&](const topic_publish& each) { return !source->shares(each.message->packet.topic); });
  std::vector<row_change> rows;
  for (auto& each : messages) {
    auto shared = *each.message;
    shared.source = source;
    each.message = must_store(shared) ? log_.append(std::move(shared), clock_.wall(), rows)
                                      : std::make_shared<const local_message>(std::move(shared));
  }
  counts_.messages_shared += std::ssize(messages);
  // The lock also keeps the rows in the order of their positions.
  auto& added = commits_.emplace_back(std::move(messages));
  added.is_durable = !commit(std::move(rows), [this, &added] {
    const std::lock_guard later{mutex_};
    added.is_durable = true;
    give_durable();
  });
  give_durable();
}

void topic_exchange::give_durable() {
  for (; !commits_.empty() && commits_.front().is_durable; commits_.pop_front())
    for (const auto& each : commits_.front().messages)
      give(each);
}

void topic_exchange::give(const topic_publish& what) {
  given_position_ = std::max(given_position_, what.message->position);
  ++given_count_;
  subscriptions_.for_each_match(what.message->packet.topic, [&](const std::set<subscription_key>& found) {
    for (auto* const to : found | std::views::keys) {
      if (!to->wake || to->source == what.message->source ||
          std::exchange(to->last_given, given_count_) == given_count_)
        continue;
      to->waiting.push_back(what);
      if (to->waiting.size() == 1)
        to->wake();
    }
  });
}

status topic_exchange::check_retained(const account_id& from, const local_message& message) {
  const std::lock_guard lock{mutex_};
  const auto& source = find_member(from).source;
  const auto earlier = log_.retained().get(message.packet.topic);
  const bool replaces_own = earlier && earlier->source == source;
  return check_retained_size(source->retained_bytes - (replaces_own ? earlier->size_bytes() : 0), message);
}

std::vector<local_message_ptr> topic_exchange::find_retained(std::string_view filter) {
  const std::lock_guard lock{mutex_};
  return log_.retained().find(filter);
}

local_message_ptr topic_exchange::find(std::uint64_t position) {
  const std::lock_guard lock{mutex_};
  return log_.find(position);
}

void topic_exchange::subscribe(const account_id& account, const std::string& subscription, bool is_durable) {
  const std::lock_guard lock{mutex_};
  auto& of = find_member(account);
  of.subscriptions[subscription] |= is_durable;
  subscriptions_.find_or_add(unshared(subscription)).emplace(&of, subscription);
  if (is_durable)
    durable_subscriptions_.find_or_add(unshared(subscription)).emplace(&of, subscription);
}

void topic_exchange::end_subscription(member& of, const std::string& subscription) {
  const auto ended = of.subscriptions.extract(subscription);
  if (!ended)
    return;
  const subscription_key key{&of, subscription};
  subscriptions_.erase(unshared(subscription), key);
  if (ended.mapped())
    durable_subscriptions_.erase(unshared(subscription), key);
}

void topic_exchange::end_subscriptions(member& of) {
  while (!of.subscriptions.empty())
    end_subscription(of, std::string{of.subscriptions.begin()->first});
}

void topic_exchange::unsubscribe(const account_id& account, const std::string& subscription) {
  const std::lock_guard lock{mutex_};
  end_subscription(find_member(account), subscription);
}

void topic_exchange::unsubscribe_all(const account_id& account) {
  const std::lock_guard lock{mutex_};
  end_subscriptions(find_member(account));
}

void topic_exchange::attach(const account_id& account, std::optional<std::uint64_t> after, std::function<void()> wake) {
  const std::lock_guard lock{mutex_};
  auto& joined = find_member(account);
  joined.wake = std::move(wake);
  pins_.erase(account);
  const auto config = joined.source->config.load();
  if (!after || !config)
    return;
  const auto& all = log_.messages();
  for (auto each = all.upper_bound(*after); each != all.end() && each->first <= given_position_; ++each)
    if (each->second->source != joined.source && may_read_topic(*config, each->second->packet.topic))
      joined.waiting.push_back({each->second});
  if (!joined.waiting.empty())
    joined.wake();
}

void topic_exchange::detach(const account_id& account, bool has_position) {
  const std::lock_guard lock{mutex_};
  auto& left = find_member(account);
  end_subscriptions(left);
  left.wake = nullptr;
  left.waiting.clear();
  const auto config = left.source->config.load();
  const bool is_removed = config && config->id.is_zero();
  if (has_position && !is_removed)
    pins_[account] = UINT64_MAX;
}

topic_exchange::taken topic_exchange::take(const account_id& account) {
  const std::lock_guard lock{mutex_};
  return {std::exchange(find_member(account).waiting, {}), given_position_};
}

} // namespace signet::gateway
