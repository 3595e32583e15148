#include "actors/admin/console_links.hpp"

#include "messages/envelope/hmac.hpp"
#include "messages/seams.hpp"

namespace signet {

void console_links::set_listener(const std::string& host, std::uint16_t port) {
  const std::lock_guard lock{mutex_};
  const auto loopback = host == "0.0.0.0" ? "127.0.0.1" : host == "::" || host == "::1" ? "[::1]" : host;
  if (loopback.starts_with("127.") || loopback == "[::1]" || loopback == "localhost")
    authority_ = loopback + ":" + std::to_string(port);
}

result<admin::invocations::console_link> console_links::make() {
  constexpr std::chrono::seconds lifetime{1'800};
  constexpr std::size_t grants_max = 100;
  const std::lock_guard lock{mutex_};
  if (authority_.empty())
    return fail(ec::configuration, "this node serves no console on loopback; set admin.listen = \"127.0.0.1:9100\" and "
                                   "restart it, or run: signet dev --console 9100");
  if (grants_.size() == grants_max)
    grants_.pop_front();
  auto& added = grants_.emplace_back(grant{{}, std::chrono::steady_clock::now() + lifetime});
  system_random().fill(added.token.raw);
  return admin::invocations::console_link{"http://" + authority_ + "/inspect#token=" + added.token.hex(),
                                          lifetime.count()};
}

bool console_links::admits(std::string_view authorization) const {
  constexpr std::string_view scheme = "Bearer ";
  const auto token =
      authorization.starts_with(scheme) ? digest::parse(authorization.substr(scheme.size())) : std::nullopt;
  const std::lock_guard lock{mutex_};
  return token && std::ranges::any_of(grants_, [&](const grant& each) {
           return are_equal_secrets(each.token, *token) && std::chrono::steady_clock::now() < each.expires;
         });
}

} // namespace signet
