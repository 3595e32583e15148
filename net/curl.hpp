#pragma once
// The one policy for outgoing HTTP: the requests of bots, webhooks, pushes, spans and buckets.

#include <chrono>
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

/// The request uses no proxy and no signals, and follows no redirect. `protocols` is a list such as "http,https". It
/// trusts the system's authorities, which SSL_CERT_FILE and SSL_CERT_DIR can name, or else only those in `ca_file`.
void set_target(CURL* handle, const std::string& url, const char* protocols, const std::string& ca_file = {});

/// Checks each address when it is used, so that no later answer of a name server can change it.
struct address_check {
  std::function<bool(const std::string& address)> allows;
  std::string barred{}; ///< the first address that was refused
  bool has_allowed = false;
};
/// For a URL that a user has chosen. The check also covers reused connections, and must outlive the request.
void set_untrusted_target(CURL* handle, const std::string& url, const char* protocols, address_check& check);

/// 0: there was no answer.
long status_of(CURL* handle);
/// The pause that the server has asked for, at most `cap`.
std::chrono::seconds retry_after_of(CURL* handle, std::chrono::seconds cap);

/// The start of an answer, for an operator's log. The answer to a bot's request must never be collected.
class answer_excerpt {
public:
  /// This object must outlive the request. A long answer ends the transfer, after its status is known.
  void collect(CURL* handle);
  const std::string& text() const { return text_; }

private:
  std::string text_;
};

/// One short line of `answer`. Servers quote requests, so the words of `secrets` are left out.
std::string reason_in(std::string_view answer, std::string_view secrets);
/// "status 429: REASON", or why there was no answer.
std::string describe_outcome(CURL* handle, CURLcode code, const answer_excerpt& answer, std::string_view secrets);

} // namespace signet::net
