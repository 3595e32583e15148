#pragma once
// One HTTP exchange over libcurl. It uses no proxy and follows no redirect, and it keeps its connection open.

#include "storage/s3/signature.hpp"

#include <chrono>
#include <functional>
#include <memory>

namespace signet::storage::s3 {

struct http_request {
  std::string method, url;
  fields headers;
  bytes_view body;
  std::size_t answer_bytes_max = 0;
  std::chrono::milliseconds stall_timeout{}; ///< the longest time in which no byte is sent or received
};

struct http_response {
  long status = 0;
  std::string etag, content_range;
  std::optional<wall_ms> date;
  bytes body;
  std::chrono::seconds retry_after{};
};

class transport {
public:
  /// `interrupted` is polled at least once a second during an exchange.
  transport(std::string ca_file, std::function<bool()> interrupted);
  /// io: another attempt may succeed. configuration: the certificate or the URL is refused. too_large.
  result<http_response> exchange(const http_request& request);

private:
  std::string ca_file_;
  std::function<bool()> interrupted_;
  std::unique_ptr<void, void (*)(void*)> handle_;
};

} // namespace signet::storage::s3
