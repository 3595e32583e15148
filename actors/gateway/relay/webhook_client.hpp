#pragma once
// Posts a message to an account's webhook, signed as the Standard Webhooks specification 1.0 describes.

#include "actors/gateway/relay/received.hpp"

#include <atomic>

namespace signet::gateway {

struct webhook_failure {
  std::string reason; ///< it never contains the URL, whose path may be a secret
  std::chrono::seconds retry_after{};
  bool is_gone = false; ///< the endpoint asks for no further attempts
};

/// It keeps its connection between calls. One thread at a time.
class webhook_client {
public:
  webhook_client();
  /// Blocks for up to 30 s, or until `is_stopping`. Nothing: the endpoint has answered with a 2xx status.
  std::optional<webhook_failure> post(const account_config& account, const received& message,
                                      const std::atomic<bool>& is_stopping);

private:
  std::unique_ptr<void, void (*)(void*)> handle_;
};

} // namespace signet::gateway
