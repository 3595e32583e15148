#include "gateway/service/logins.hpp"

#include "gateway/accounts/credentials.hpp"

namespace signet::gateway {

bool login::is_valid() const {
  const auto now = handle->config();
  return now && accepts(*now, proof);
}

result<login> login_checker::check(std::string user, std::string_view password, const client_certificate& shown,
                                   const std::string& address) {
  constexpr unsigned failures_max = 10;
  constexpr std::size_t remembered_max = 100'000;
  constexpr std::chrono::minutes period{1};

  const bool uses_certificate = password.empty() && !shown.serial.empty() && (user.empty() || user == shown.name);
  if (uses_certificate)
    user = shown.name;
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
  if (out.config)
    out.proof =
        uses_certificate ? credential{{}, shown.serial, shown.issued_s} : password_credential(*out.config, password);
  if (out.config && accepts(*out.config, out.proof))
    return out;
  if (!is_recent && failures_.size() >= remembered_max)
    failures_.clear();
  if (is_recent)
    ++known->second.count;
  else
    failures_[subject] = {1, in(period)};
  ++counts_.login_failures;
  const std::string cause = !out.config        ? "unknown_account"
                            : uses_certificate ? "revoked_certificate"
                                               : "wrong_password";
  log_warning("login_failed", subject, " reason=" + cause + (uses_certificate ? log_field("certificate", user) : ""));
  if (out.config)
    out.handle->post(input::client_refused{
        "login from " + address +
        (uses_certificate ? ": the certificate is revoked, or older than the account" : ": wrong password")});
  if (uses_certificate)
    return fail(ec::not_authorized, "the common name of the certificate must be an account that has not revoked it");
  return fail(ec::not_authorized, "the user name must be an account of the gateway, and the password that account's");
}

} // namespace signet::gateway
