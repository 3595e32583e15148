#include "gateway/service/logins.hpp"

#include "gateway/accounts/credentials.hpp"

namespace signet::gateway {

bool login::is_valid() const {
  const auto now = handle->config();
  return now && now->password_hash == config->password_hash;
}

result<login> login_checker::check(const std::string& user, std::string_view password, const std::string& address) {
  constexpr unsigned failures_max = 10;
  constexpr std::size_t remembered_max = 100'000;
  constexpr std::chrono::minutes period{1};

  login out{accounts_.find(user), nullptr};
  out.config = out.handle ? out.handle->config() : nullptr;
  // An unknown user name is not logged, because it may be a password in the wrong field.
  const auto subject = " from=" + address + (out.config ? log_field("account", user) : "");
  const std::lock_guard lock{mutex_};
  const auto known = failures_.find(subject);
  const bool is_recent = known != failures_.end() && in({}) < known->second.forgotten_at;
  if (is_recent && known->second.count >= failures_max) {
    ++counts_.login_failures;
    log_warning("login_rate_limited", subject);
    return fail(ec::rate_limited, "10 logins have failed within a minute; wait for a minute");
  }
  if (out.config && is_password_of(*out.config, password))
    return out;
  if (!is_recent && failures_.size() >= remembered_max)
    failures_.clear();
  if (is_recent)
    ++known->second.count;
  else
    failures_[subject] = {1, in(period)};
  ++counts_.login_failures;
  log_warning("login_failed", subject, out.config ? " reason=wrong_password" : " reason=unknown_account");
  return fail(ec::not_authorized, "the user name must be an account of the gateway, and the password that account's");
}

} // namespace signet::gateway
