#include "actors/gateway/relay/webhook_client.hpp"

#include "actors/gateway/accounts/credentials.hpp"
#include "actors/gateway/accounts/webhook_target.hpp"

#include <curl/curl.h>
#include <netdb.h>

namespace signet::gateway {
namespace {

struct address_check {
  http_grants grants;
  std::string_view url;
  std::string barred{};
};

/// The address is checked here, where no later answer of a name server can change it.
curl_socket_t open_checked_socket(void* context, curlsocktype, curl_sockaddr* to) {
  auto& check = *static_cast<address_check*>(context);
  std::array<char, NI_MAXHOST> address{};
  ::getnameinfo(&to->addr, to->addrlen, address.data(), address.size(), nullptr, 0, NI_NUMERICHOST);
  if (may_connect(check.grants, check.url, address.data()))
    return ::socket(to->family, to->socktype | SOCK_CLOEXEC, to->protocol);
  check.barred = address.data();
  return CURL_SOCKET_BAD;
}

std::size_t discard_answer(char*, std::size_t, std::size_t size, void*) { return size; }

int abort_if_stopping(void* flag, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
  return *static_cast<const std::atomic<bool>*>(flag) ? 1 : 0;
}

using header_list = std::unique_ptr<curl_slist, void (*)(curl_slist*)>;

header_list signed_headers(const account_config& account, const std::string& id, std::string_view body) {
  const auto time = std::to_string(value(system_clock().wall()) / 1'000);
  const auto proof =
      hmac_sha256{webhook_signing_key(account.settings).value()}.add(id + "." + time + ".").add(body).finish();
  header_list out{nullptr, curl_slist_free_all};
  for (const auto& line :
       {"webhook-id: " + id, "webhook-timestamp: " + time, "webhook-signature: v1," + to_base64(proof.view()),
        std::string{"Content-Type: application/json"}, std::string{"Expect:"}})
    out.reset(curl_slist_append(out.release(), line.c_str()));
  return out;
}

} // namespace

webhook_client::webhook_client() : handle_{nullptr, curl_easy_cleanup} {
  static const auto ready = curl_global_init(CURL_GLOBAL_DEFAULT);
  handle_.reset(ready == CURLE_OK ? curl_easy_init() : nullptr);
  if (!handle_)
    throw std::runtime_error{"libcurl cannot be started"};
}

std::optional<webhook_failure> webhook_client::post(const account_config& account, const received& message,
                                                    const std::atomic<bool>& is_stopping) {
  const auto& url = account.settings.webhook_url;
  const auto body = message_json(account, message);
  const auto headers = signed_headers(account, id_text(message.id), body);
  address_check check{webhook_grants(account.settings).value(), url};
  const auto set = [&](CURLoption option, auto to) { curl_easy_setopt(handle_.get(), option, to); };
  set(CURLOPT_URL, url.c_str());
  set(CURLOPT_PROTOCOLS_STR, "http,https");
  set(CURLOPT_PROXY, "");
  set(CURLOPT_NOSIGNAL, 1L);
  set(CURLOPT_TIMEOUT, 30L);
  set(CURLOPT_USERAGENT, "signet");
  if (const char* authorities = std::getenv("SSL_CERT_FILE"))
    set(CURLOPT_CAINFO, authorities);
  set(CURLOPT_HTTPHEADER, headers.get());
  set(CURLOPT_POSTFIELDSIZE, static_cast<long>(body.size()));
  set(CURLOPT_POSTFIELDS, body.data());
  set(CURLOPT_WRITEFUNCTION, &discard_answer);
  set(CURLOPT_OPENSOCKETFUNCTION, &open_checked_socket);
  set(CURLOPT_OPENSOCKETDATA, &check);
  set(CURLOPT_NOPROGRESS, 0L);
  set(CURLOPT_XFERINFOFUNCTION, &abort_if_stopping);
  set(CURLOPT_XFERINFODATA, &is_stopping);

  const auto code = curl_easy_perform(handle_.get());
  long status_code = 0;
  curl_off_t retry_after_s = 0;
  curl_easy_getinfo(handle_.get(), CURLINFO_RESPONSE_CODE, &status_code);
  curl_easy_getinfo(handle_.get(), CURLINFO_RETRY_AFTER, &retry_after_s);
  if (status_code / 100 == 2)
    return std::nullopt;
  if (code != CURLE_OK && !check.barred.empty())
    return webhook_failure{"the host is at " + check.barred +
                           ", which is not granted; if that is intended, run: signet gateway set " + account.name +
                           " --webhook-address " + check.barred};
  if (code != CURLE_OK)
    return webhook_failure{curl_easy_strerror(code)};
  return webhook_failure{"the endpoint answers with " + std::to_string(status_code),
                         std::chrono::seconds{std::clamp<curl_off_t>(retry_after_s, 0, 86'400)}, status_code == 410};
}

} // namespace signet::gateway
