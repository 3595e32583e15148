#pragma once
// The links that let a browser on this machine see keys, errors and traces. Their tokens are kept in memory only, and
// are placed in the URL fragment, which a browser never sends to a server.

#include "messages/admin/invocations.hpp"
#include "messages/ids.hpp"

#include <chrono>
#include <deque>
#include <mutex>

namespace signet {

/// Thread-safe.
class console_links {
public:
  void set_listener(const std::string& host, std::uint16_t port);
  result<admin::invocations::console_link> make();
  /// Whether this value of an Authorization header has the token of a link that has not expired.
  bool admits(std::string_view authorization) const;

private:
  struct grant {
    digest token;
    std::chrono::steady_clock::time_point expires;
  };
  mutable std::mutex mutex_;
  std::string authority_; // empty: the console cannot be reached over loopback
  std::deque<grant> grants_;
};

} // namespace signet
