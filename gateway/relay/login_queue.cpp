#include "gateway/relay/login_queue.hpp"

namespace signet::gateway {

status login_queue::enter(const std::string& url) {
  constexpr std::size_t running_max = 24;
  std::unique_lock lock{mutex_};
  auto& node = nodes_[url];
  if (node.running < running_max) {
    ++node.running;
    return {};
  }
  handoff<status> turn;
  node.waiting.push_back(&turn);
  lock.unlock();
  return turn.take();
}

void login_queue::leave(const std::string& url, const status& node_health) {
  const std::lock_guard lock{mutex_};
  auto& node = nodes_.at(url);
  while (!node.waiting.empty()) {
    node.waiting.front()->put(node_health);
    node.waiting.pop_front();
    if (node_health)
      return;
  }
  --node.running;
}

client_core::login_result login_queue::run(const std::string& url,
                                           const std::function<client_core::login_result()>& log_in) {
  if (const auto entered = enter(url); !entered)
    return std::unexpected(entered.error());
  status node_health;
  const std::shared_ptr<void> at_exit{nullptr, [&](void*) { leave(url, node_health); }};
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
