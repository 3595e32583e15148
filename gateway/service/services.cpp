#include "gateway/service/services.hpp"

#include "messages/util/test_values.hpp"

#include <sys/resource.h>

namespace signet::gateway {

services::services(node_access to, std::shared_ptr<node_sessions> with, std::unique_ptr<store> opened)
    : sessions{std::move(with)}, access{std::move(to)}, disk{std::move(opened)}, names{
                                                                                     access.home.names().directory()} {
  access.spreads_accounts = !disk->is_replicated();
  access.options.open_transport = std::bind_front(&node_sessions::open_transport, sessions.get());
  access.options.schedule_login = [this](const std::string& url, const auto& log_in) {
    return logins.run(
        url, [&] { return sessions->is_open(url); }, log_in);
  };
}

account_environment services::for_accounts() {
  // With a reading connection for each of 10,000 accounts, this stays below a node's default limit of 20,000.
  constexpr rlim_t idle_senders_max = 6'000;
  constexpr std::int64_t own_descriptors = 88; // of threads, listeners, the store and files that are open briefly
  rlimit descriptors{};
  ::getrlimit(RLIMIT_NOFILE, &descriptors);
  return {system_clock(),
          system_random(),
          *disk,
          topics,
          names,
          counts,
          is_stopping,
          static_cast<std::int64_t>(std::min(idle_senders_max, descriptors.rlim_max / 4)),
          test_value("SIGNET_TEST_UNSETTLED_MAX", 40'000),
          static_cast<std::int64_t>(std::min<rlim_t>(descriptors.rlim_max, INT32_MAX)) - own_descriptors,
          [this] { return sessions->is_any_open() ? 0 : 3; }};
}

} // namespace signet::gateway
