#include "net/curl.hpp"

#include <array>
#include <netdb.h>
#include <stdexcept>

namespace signet::net {
namespace {

template <class Create>
auto* create_in_libcurl(Create create) {
  static const auto ready = curl_global_init(CURL_GLOBAL_DEFAULT);
  auto* const created = ready == CURLE_OK ? create() : nullptr;
  if (created == nullptr)
    throw std::runtime_error{"libcurl cannot be started, or is out of memory"};
  return created;
}

bool passes(address_check& check, const char* address) {
  const bool is_allowed = check.allows(address);
  check.has_allowed = check.has_allowed || is_allowed;
  if (!is_allowed && check.barred.empty())
    check.barred = address;
  return is_allowed;
}

curl_socket_t open_checked_socket(void* check, curlsocktype, curl_sockaddr* to) {
  std::array<char, NI_MAXHOST> address{};
  ::getnameinfo(&to->addr, to->addrlen, address.data(), address.size(), nullptr, 0, NI_NUMERICHOST);
  if (!passes(*static_cast<address_check*>(check), address.data()))
    return CURL_SOCKET_BAD;
  return ::socket(to->family, to->socktype | SOCK_CLOEXEC, to->protocol);
}

int check_connection(void* check, char* address, char*, int, int) {
  return passes(*static_cast<address_check*>(check), address) ? CURL_PREREQFUNC_OK : CURL_PREREQFUNC_ABORT;
}

} // namespace

curl_handle make_curl_handle() { return curl_handle{create_in_libcurl(curl_easy_init)}; }

curl_multi make_curl_multi() { return {create_in_libcurl(curl_multi_init), curl_multi_cleanup}; }

void append_header(curl_headers& to, const std::string& line) {
  auto* const list = create_in_libcurl([&] { return curl_slist_append(to.get(), line.c_str()); });
  if (!to)
    to.reset(list);
}

void set_target(CURL* handle, const std::string& url, const char* protocols) {
  curl_easy_setopt(handle, CURLOPT_URL, url.c_str());
  curl_easy_setopt(handle, CURLOPT_PROTOCOLS_STR, protocols);
  curl_easy_setopt(handle, CURLOPT_PROXY, "");
  curl_easy_setopt(handle, CURLOPT_NOSIGNAL, 1L);
}

void set_untrusted_target(CURL* handle, const std::string& url, const char* protocols, address_check& check) {
  set_target(handle, url, protocols);
  curl_easy_setopt(handle, CURLOPT_USERAGENT, "signet");
  // After a timeout, other requests do not wait for the name lookup of this one.
  curl_easy_setopt(handle, CURLOPT_QUICK_EXIT, 1L);
  if (const char* authorities = std::getenv("SSL_CERT_FILE"))
    curl_easy_setopt(handle, CURLOPT_CAINFO, authorities);
  curl_easy_setopt(handle, CURLOPT_OPENSOCKETFUNCTION, &open_checked_socket);
  curl_easy_setopt(handle, CURLOPT_OPENSOCKETDATA, &check);
  curl_easy_setopt(handle, CURLOPT_PREREQFUNCTION, &check_connection);
  curl_easy_setopt(handle, CURLOPT_PREREQDATA, &check);
}

} // namespace signet::net
