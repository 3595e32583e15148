#include "actors/push/push_sender.hpp"

#include "actors/push/wake_rules.hpp"
#include "storage/retention/erasure.hpp"
#include "storage/views/pruned.hpp"
#include "storage/views/push_subscriptions.hpp"
#include "storage/views/roster.hpp"
#include "storage/views/runs.hpp"

#include <spdlog/spdlog.h>

namespace signet {
namespace {

constexpr std::chrono::milliseconds push_busy_pause{5}, push_idle_pause{100}, push_standby_pause{1'000};
constexpr std::chrono::seconds push_sweep_period{600}, push_backoff_min{1}, push_backoff_max{900};
constexpr std::size_t push_checks_at_once = 1'000, push_expiries_at_once = 500, push_log_bytes_at_once = 16U << 20;

} // namespace

std::chrono::microseconds push_sender::poll() {
  if (!update_leadership())
    return push_standby_pause;
  requests_.poll();
  const auto txn = with_.store.read();
  const auto now = steady::now();
  if (now >= next_sweep_)
    sweep(txn);
  if (!with_.push.is_enabled())
    return push_standby_pause;
  const bool is_behind = follow_log(txn);
  const auto is_due = [&] { return !checks_.empty() && checks_.begin()->first <= now; };
  if (is_due()) {
    const auto ttl_ms = static_cast<std::uint64_t>(std::chrono::milliseconds{push_ttl}.count());
    const wall_ms since{std::max(value(with_.clock.wall()), ttl_ms) - ttl_ms};
    const auto oldest = storage::first_index_after(txn, since, next(storage::read_applied(txn).index));
    for (std::size_t count = 0; count < push_checks_at_once && is_due(); ++count)
      check(txn, checks_.extract(checks_.begin()).value().second, oldest);
  }
  return is_behind || is_due() || !requests_.is_idle() ? push_busy_pause : push_idle_pause;
}

bool push_sender::update_leadership() {
  if (steady::now() < next_leadership_check_)
    return leads_;
  next_leadership_check_ = steady::now() + push_standby_pause;
  const bool has_subscriptions = with_.store.read().count(storage::table::push_subscriptions::ref) > 0;
  leads_ = has_subscriptions && with_.leads() && with_.push.keys() != nullptr;
  if (!leads_) {
    requests_.cancel_all();
    devices_.clear();
    checks_.clear();
    next_sweep_ = {};
  }
  return leads_;
}

/// Finds what the new records of the log do not show: the backlog of a new leader, lifted bans and expiries.
void push_sender::sweep(const storage::read_txn& txn) {
  next_sweep_ = steady::now() + push_sweep_period;
  followed_ = storage::read_applied(txn).index;
  std::erase_if(devices_, [&](const auto& each) {
    const auto& [device, state] = each;
    return !state.due && !state.is_sending &&
           !storage::get<storage::table::push_subscriptions>(txn, {device.first, device.second});
  });
  std::size_t expiries = 0;
  storage::scan<storage::table::push_subscriptions>(txn, {},
                                                    [&](const storage::cursor_key& key, const storage::push_row& row) {
                                                      if (row.expires > with_.clock.wall())
                                                        schedule(txn, {key.identity, key.device});
                                                      else if (++expiries <= push_expiries_at_once)
                                                        unsubscribe({key.identity, key.device}, row.index);
                                                      return true;
                                                    });
}

/// Returns whether more records are waiting.
bool push_sender::follow_log(const storage::read_txn& txn) {
  const auto end = storage::read_applied(txn).index;
  std::set<permalink> recipients;
  for (std::size_t size = 0; followed_ < end && size < push_log_bytes_at_once;) {
    followed_ = std::min(storage::next_kept(txn, followed_), end);
    size += add_recipients(txn, followed_, recipients);
  }
  for (const auto& who : recipients)
    for (const auto& device : storage::read_push_devices(txn, who))
      schedule(txn, {who, device});
  return followed_ < end;
}

void push_sender::schedule(const storage::read_txn& txn, const device_id& device) {
  auto& state = devices_[device];
  const auto row = storage::get<storage::table::push_subscriptions>(txn, {device.first, device.second});
  if (!row || state.is_sending || !with_.push.is_enabled())
    return;
  const bool is_new = std::exchange(state.subscription, row->index) != row->index;
  if (is_new)
    state.backoff = {};
  const auto head = storage::read_inbox_head(txn, device.first);
  if ((state.due && !is_new) || head <= state.covered)
    return;
  state.examining = head;
  check_after(
      std::max<std::chrono::milliseconds>(state.backoff, std::chrono::milliseconds{with_.push.settings().delay_ms}),
      device);
}

void push_sender::check_after(std::chrono::milliseconds pause, const device_id& device) {
  auto& due = devices_.at(device).due;
  if (due)
    checks_.erase({*due, device});
  due = steady::now() + pause;
  checks_.emplace(*due, device);
}

/// Messages before the log index `oldest`, or before the subscription, wake nobody.
void push_sender::check(const storage::read_txn& txn, const device_id& device, log_index oldest) {
  const auto& [who, key] = device;
  auto& state = devices_.at(device);
  state.due.reset();
  const auto row = storage::get<storage::table::push_subscriptions>(txn, {who, key});
  if (!row || storage::read_person(txn, who).banned)
    return;
  state.subscription = row->index;
  state.covered = std::max({state.covered, storage::read_cursor(txn, who, key),
                            storage::inbox_head_before(txn, who, std::max(oldest, row->index))});
  if (!has_waking_message(txn, who, state.covered, state.examining)) {
    state.covered = std::max(state.covered, state.examining);
    return schedule(txn, device);
  }
  const auto to = with_.push.keys()->decrypt(key, row->secret);
  if (!to || row->expires <= with_.clock.wall())
    return unsubscribe(device, row->index);
  if (!with_.push.allows_endpoint(to->endpoint))
    return report("refused", host_of_url(to->endpoint).value_or("the host") + " is not in push.hosts of this node");
  if (!requests_.can_start(*to))
    return check_after(push_idle_pause, device);
  // The device reads its whole inbox, so this push also covers the messages that have just arrived.
  state.examining = storage::read_inbox_head(txn, who);
  state.is_sending = true;
  requests_.start(*to, R"({"position":)" + std::to_string(value(state.examining)) + "}", with_.clock.wall(),
                  std::bind_front(&push_sender::finish, this, device));
}

void push_sender::finish(const device_id& device, const push_answer& answer) {
  auto& state = devices_.at(device);
  state.is_sending = false;
  constexpr std::array transient{406L, 408L, 429L}; // the push service of Edge throttles with 406
  if ((answer.status == 0 && !answer.is_barred) || std::ranges::contains(transient, answer.status) ||
      answer.status >= 500) {
    state.backoff = std::max(std::clamp(2 * state.backoff, push_backoff_min, push_backoff_max), answer.retry_after);
    report("retried", answer.reason);
    return schedule(with_.store.read(), device);
  }
  state.backoff = {};
  state.covered = state.examining;
  if (answer.status / 100 == 2) {
    with_.push.count("accepted");
  } else if (answer.status == 404 || answer.status == 410) {
    with_.push.count("gone");
    unsubscribe(device, state.subscription);
  } else {
    report("refused", answer.reason);
  }
  schedule(with_.store.read(), device);
}

/// If the proposal is lost, the next sweep or push repeats it.
void push_sender::unsubscribe(const device_id& device, log_index subscription) const {
  with_.propose(push_changed_entry({.who = device.first, .device = device.second, .only_if = subscription}));
}

void push_sender::report(const char* result, const std::string& reason) {
  with_.push.count(result);
  if (steady::now() < next_warning_)
    return;
  next_warning_ = steady::now() + std::chrono::minutes{1};
  spdlog::warn(R"(push_failed result={} reason="{}" next="see docs/clients/push.md")", result, reason);
}

} // namespace signet
