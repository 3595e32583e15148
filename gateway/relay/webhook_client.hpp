#pragma once
// Posts a message to an account's webhook, signed as the Standard Webhooks specification 1.0 describes.

#include "gateway/relay/received.hpp"

namespace signet::gateway {

struct webhook_failure {
  std::string reason; ///< it never contains the URL, whose path may be a secret
  std::chrono::seconds retry_after{};
  bool is_gone = false; ///< the endpoint asks for no further attempts
};

/// One thread serves the requests of all accounts, so an endpoint that hangs delays no other one. Thread-safe.
class webhook_client {
public:
  /// Nothing: the endpoint has answered with a 2xx status.
  using callback = std::function<void(std::optional<webhook_failure>)>;

  webhook_client();
  /// Abandons the requests in progress.
  ~webhook_client();
  /// `on_answer` is called from the client's thread, at most 30 s after the request has started.
  void post(account_config_ptr account, received_ptr message, callback on_answer);

private:
  struct state;
  std::unique_ptr<state> state_;
};

} // namespace signet::gateway
