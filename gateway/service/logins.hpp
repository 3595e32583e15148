#pragma once
// Checks passwords and certificates for MQTT and HTTP, and limits and logs the failures.
//
// Failures are counted for each pair of address and account, so that one misconfigured device does not lock out the
// others behind the same address. All unknown user names of an address share one count.

#include "gateway/service/account_directory.hpp"

namespace signet::gateway {

struct login {
  account_handle_ptr handle;
  account_config_ptr config; ///< at the time of the login
  credential proof{};

  /// False once the account has been removed, or no longer accepts the proof.
  bool is_valid() const;
};

/// Thread-safe.
class login_checker {
public:
  login_checker(account_directory& accounts, metrics& counts) : accounts_{accounts}, counts_{counts} {}

  /// Errors: not_authorized, and rate_limited, in which case the password was not looked at.
  /// Without a password, the certificate names the account.
  result<login> check(std::string user, std::string_view password, const client_certificate& shown,
                      const std::string& address);

private:
  struct failures {
    unsigned count = 0;
    deadline forgotten_at{};
  };
  account_directory& accounts_;
  metrics& counts_;
  std::mutex mutex_;
  std::map<std::string, failures> failures_;
};

} // namespace signet::gateway
