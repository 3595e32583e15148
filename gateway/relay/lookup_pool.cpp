#include "gateway/relay/lookup_pool.hpp"

#include "clients/cpp/runtime.hpp"

namespace signet::gateway {

result<std::unique_ptr<account_connection>> lookup_pool::acquire(const account_id& account) {
  constexpr std::size_t connections_max = 4;
  const auto until = client_core::in(std::chrono::seconds{10});
  for (; client_core::in({}) < until && !client_core::runtime::current().is_interrupted();
       client_core::pause_for(std::chrono::milliseconds{10})) {
    const std::lock_guard lock{mutex_};
    auto& own = by_account_[account];
    if (own.in_use == connections_max)
      continue;
    ++own.in_use;
    if (own.idle.empty())
      return nullptr;
    auto out = std::move(own.idle.front());
    own.idle.erase(own.idle.begin());
    return out;
  }
  return fail(ec::overloaded, "the account has too many queries in progress; try again later");
}

void lookup_pool::release(const account_id& account, std::unique_ptr<account_connection> connection) {
  const std::lock_guard lock{mutex_};
  auto& own = by_account_.at(account);
  --own.in_use;
  own.last_used = client_core::in({});
  if (connection)
    own.idle.push_back(std::move(connection));
}

status lookup_pool::run(const account_config& account, const std::function<status(client_core::client&)>& work) {
  auto connection = acquire(account.id);
  if (!connection)
    return tl::make_unexpected(connection.error());
  std::unique_ptr<account_connection> reusable;
  const std::shared_ptr<void> at_exit{nullptr, [&](void*) { release(account.id, std::move(reusable)); }};
  if (!*connection)
    connection = account_connection::open(access_, account.name);
  auto done = connection.and_then([&](const auto& opened) { return opened->nodes.run(work); });
  // After a failure, it starts with the next node. After a denial, the identity may have new keys.
  if (connection && (done || !client_core::is_login_denied(done.error())))
    reusable = std::move(*connection);
  return done;
}

status lookup_pool::ask_about_actor(const account_config& account, const nlohmann::json& request) {
  status answer;
  const auto asked = run(account, [&](client_core::client& node) {
    answer = node.ask_json("actor", request).map([](const auto&) {});
    return is_answer_of_node(answer) ? status{} : answer;
  });
  if (!answer && answer.error().code == ec::wrong_format)
    return fail(ec::wrong_format, "requests to actors need release 0.4.0 on every node; finish the upgrade");
  return asked ? answer : asked;
}

status lookup_pool::check_open(const account_config& account, const permalink& bot, const std::string& kind,
                               const std::string& name) {
  if (const std::lock_guard lock{mutex_}; open_.contains({bot, kind, name}))
    return {};
  return ask_about_actor(account, {{"bot", bot.hex()}, {"kind", kind}, {"name", name}}).map([&] {
    const std::lock_guard lock{mutex_};
    open_.emplace(bot, kind, name);
  });
}

/// A service may use the callback before a follower has applied the turn that made it.
status lookup_pool::check_callback(const account_config& account, const permalink& bot, const std::string& token) {
  constexpr int attempts_max = 3;
  for (int attempt = 1;; ++attempt, client_core::pause_for(std::chrono::milliseconds{400}))
    if (auto open = ask_about_actor(account, {{"bot", bot.hex()}, {"callback", token}});
        open || open.error().code != ec::not_found || attempt == attempts_max)
      return open;
}

void lookup_pool::close_idle() {
  constexpr std::chrono::seconds idle_max{15};
  std::vector<connections> closed; // outlives the lock, because closing may wait
  const std::lock_guard lock{mutex_};
  open_.clear();
  for (auto next = by_account_.begin(); next != by_account_.end();)
    if (const auto at = next++; at->second.in_use == 0 && client_core::in({}) > at->second.last_used + idle_max)
      closed.push_back(std::move(by_account_.extract(at).mapped()));
}

} // namespace signet::gateway
