#pragma once
// The set-up of libcurl for all outgoing HTTP requests: those of bots, webhooks and buckets.

#include <curl/curl.h>
#include <functional>
#include <memory>
#include <string>

namespace signet::net {

struct curl_deleter {
  void operator()(curl_slist* list) const { curl_slist_free_all(list); }
  void operator()(CURL* handle) const { curl_easy_cleanup(handle); }
};
using curl_handle = std::unique_ptr<CURL, curl_deleter>;
using curl_headers = std::unique_ptr<curl_slist, curl_deleter>;
using curl_multi = std::unique_ptr<CURLM, CURLMcode (*)(CURLM*)>;

/// These three throw std::runtime_error if libcurl cannot be started or is out of memory.
curl_handle make_curl_handle();
curl_multi make_curl_multi();
void append_header(curl_headers& to, const std::string& line);

/// The request uses no proxy and no signals, and follows no redirect. `protocols` is a list such as "http,https".
void set_target(CURL* handle, const std::string& url, const char* protocols);

/// Checks each address when it is used, so that no later answer of a name server can change it.
struct address_check {
  std::function<bool(const std::string& address)> allows;
  std::string barred{}; ///< the first address that was refused
  bool has_allowed = false;
};
/// For a URL that a user has chosen. The check also covers reused connections, and must outlive the request.
void set_untrusted_target(CURL* handle, const std::string& url, const char* protocols, address_check& check);

} // namespace signet::net
