#include "gateway/service/services.hpp"

#include <sys/resource.h>

namespace signet::gateway {

services::services(node_access to, std::unique_ptr<store> opened)
    : access{std::move(to)}, disk{std::move(opened)}, names{access.home.owner().directory()} {
  access.options.schedule_login = [this](const std::string& url, const auto& log_in) {
    return logins.run(url, log_in);
  };
}

account_environment services::for_accounts() {
  // With a reading connection for each of 10,000 accounts, this stays below a node's default limit of 20,000.
  constexpr rlim_t idle_senders_max = 6'000;
  rlimit descriptors{};
  ::getrlimit(RLIMIT_NOFILE, &descriptors);
  return {system_clock(),
          system_random(),
          *disk,
          names,
          counts,
          is_stopping,
          static_cast<std::int64_t>(std::min(idle_senders_max, descriptors.rlim_max / 4))};
}

} // namespace signet::gateway
