#include "gateway/relay/lookup_pool.hpp"

#include "clients/cpp/runtime.hpp"

namespace signet::gateway {

nlohmann::json actor_entry_point::to_request() const {
  nlohmann::json out{{"bot", bot.hex()}, {"kind", kind}, {"name", name}};
  if (is_type)
    out["is_type"] = true;
  return out;
}

result<std::unique_ptr<account_connection>> lookup_pool::acquire(const account_id& account,
                                                                 client_core::deadline fresh_at) {
  constexpr std::size_t connections_max = 4;
  const auto until = client_core::in(std::chrono::seconds{10});
  for (; client_core::in({}) < until && !client_core::runtime::current().is_interrupted();
       client_core::pause_for(std::chrono::milliseconds{10})) {
    const std::lock_guard lock{mutex_};
    auto& own = by_account_[account];
    if (own.in_use == connections_max)
      continue;
    auto chosen = std::ranges::find_if(own.idle, [&](const auto& each) { return each->created >= fresh_at; });
    if (chosen == own.idle.end() && fresh_at != client_core::deadline{}) {
      if (client_core::in({}) < next_refresh_)
        continue;
      next_refresh_ = client_core::in(std::chrono::seconds{1});
      chosen = own.idle.begin();
    }
    ++own.in_use;
    if (own.idle.empty())
      return nullptr;
    auto out = std::move(*chosen);
    own.idle.erase(chosen);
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

status lookup_pool::run(const account_config& account, const std::function<status(client_core::client&)>& work,
                        client_core::deadline fresh_at) {
  auto connection = acquire(account.id, fresh_at);
  if (!connection)
    return std::unexpected(connection.error());
  std::unique_ptr<account_connection> reusable;
  const std::shared_ptr<void> at_exit{nullptr, [&](void*) { release(account.id, std::move(reusable)); }};
  if (!*connection || (*connection)->created < fresh_at)
    connection = account_connection::open(access_, account.name);
  auto done = connection.and_then([&](const auto& opened) { return opened->nodes.run(work); });
  // After a failure, it starts with the next node. After a denial, the identity may have new keys.
  if (connection && (done || !client_core::is_login_denied(done.error())))
    reusable = std::move(*connection);
  return done;
}

status lookup_pool::ask(const account_config& account, const char* topic, const nlohmann::json& request,
                        client_core::deadline fresh_at) {
  status answer;
  const auto ask = [&](client_core::client& node) {
    answer = node.ask_json(topic, request).transform([](const auto&) {});
    return is_answer_of_node(answer) ? status{} : answer;
  };
  const auto asked = run(account, ask, fresh_at);
  return asked ? answer : asked;
}

bool lookup_pool::was_open(const account_config& account, const actor_entry_point& target) {
  const std::lock_guard lock{mutex_};
  return open_.contains({account.id, target});
}

status lookup_pool::check_open(const account_config& account, const actor_entry_point& target) {
  return ask(account, "actor", target.to_request()).transform([&] {
    const std::lock_guard lock{mutex_};
    open_.emplace(account.id, target);
  });
}

status lookup_pool::ask_until_current(const account_config& account, const char* topic, const nlohmann::json& request) {
  const auto arrived = client_core::in({});
  if (auto answer = ask(account, topic, request); answer || answer.error().code != ec::not_found)
    return answer;
  return ask(account, topic, request, arrived);
}

/// A service may use the callback before a follower has applied the turn that made it, and does not repeat a refused
/// request.
status lookup_pool::check_callback(const account_config& account, const permalink& bot, const std::string& token) {
  return ask_until_current(account, "actor", {{"bot", bot.hex()}, {"callback", token}});
}

status lookup_pool::erase_subject(const account_config& account, const std::string& name) {
  return ask_until_current(account, "subject", {{"erase", name}});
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
