#include "gateway/relay/login_queue.hpp"

namespace signet::gateway {

namespace {
constexpr std::size_t logins_max(bool is_shared) { return is_shared ? 400 : 24; }
} // namespace

status login_queue::enter(const std::string& url, bool is_shared) {
  std::unique_lock lock{mutex_};
  auto& node = nodes_[url];
  if (node.running < logins_max(is_shared)) {
    ++node.running;
    return {};
  }
  handoff<status> turn;
  node.waiting.push_back(&turn);
  lock.unlock();
  return turn.take();
}

void login_queue::leave(const std::string& url, const status& node_health, bool is_shared) {
  const std::lock_guard lock{mutex_};
  auto& node = nodes_.at(url);
  --node.running;
  for (; !node.waiting.empty() && node.running < logins_max(is_shared); node.waiting.pop_front()) {
    node.waiting.front()->put(node_health);
    node.running += node_health ? 1 : 0;
  }
}

client_core::login_result login_queue::run(const std::string& url, const std::function<bool()>& is_shared,
                                           const std::function<client_core::login_result()>& log_in) {
  if (const auto entered = enter(url, is_shared()); !entered)
    return std::unexpected(entered.error());
  status node_health;
  const std::shared_ptr<void> at_exit{nullptr, [&](void*) { leave(url, node_health, is_shared()); }};
  // A quick failure may concern only this account, and does not delay the others.
  const auto is_slow_from = in(std::chrono::seconds{2});
  auto out = log_in();
  if (!out && out.error().cause == error_cause::login_limited)
    client_core::pause_for(std::chrono::seconds{1});
  else if (!out && (in({}) > is_slow_from || client_core::runtime::current().is_interrupted()) &&
           !client_core::is_login_denied(out.error()) && client_core::is_transient(out.error().code))
    node_health = fail(ec::io, "the node at " + url + " does not complete logins");
  return out;
}

} // namespace signet::gateway
