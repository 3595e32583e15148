#pragma once
// The HTTP requests to push services (RFC 8030). Nothing here blocks.

#include "actors/push/push_service.hpp"
#include "net/curl.hpp"

#include <chrono>
#include <list>

namespace signet {

inline constexpr std::chrono::seconds push_ttl{86'400};

struct push_answer {
  long status = 0; ///< 0: there was no answer
  std::chrono::seconds retry_after{};
  bool is_barred = false; ///< the host has no address that may be used
  std::string reason{};   ///< for the operator; it lacks the path of the endpoint, which is a secret
};

class push_requests {
public:
  explicit push_requests(push_service& service) : service_{service} {}
  push_requests(const push_requests&) = delete;
  push_requests& operator=(const push_requests&) = delete;
  ~push_requests() { cancel_all(); }

  /// Each host has its own limit, so one that hangs does not delay the others.
  bool can_start(const push_subscription& to) const;
  void start(const push_subscription& to, std::string_view text, wall_ms now,
             std::function<void(const push_answer&)> done);
  /// Continues the requests, and calls `done` of those that have ended.
  void poll();
  void cancel_all();
  bool is_idle() const { return running_.empty(); }

private:
  struct request {
    std::string host, secrets;
    net::answer_excerpt answer;
    std::function<void(const push_answer&)> done;
    bytes body;
    net::address_check check;
    net::curl_headers headers;
    net::curl_handle handle = net::make_curl_handle();
  };
  const std::string& authorization(const std::string& host, wall_ms now);

  push_service& service_;
  net::curl_multi multi_ = net::make_curl_multi();
  std::list<request> running_;
  std::map<std::string, std::string> tokens_; // by host
  std::uint64_t token_period_ = 0;
};

} // namespace signet
