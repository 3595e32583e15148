#include "net/curl.hpp"

#include <algorithm>
#include <array>
#include <netdb.h>
#include <set>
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

std::size_t keep_answer_start(char* data, std::size_t, std::size_t size, void* into) {
  constexpr std::size_t answer_bytes_max = 65'536;
  auto& text = *static_cast<std::string*>(into);
  text.append(data, std::min(size, answer_bytes_max - text.size()));
  return text.size() < answer_bytes_max ? size : 0;
}

/// Removes a word, or else one other character.
std::string_view take_word(std::string_view& text) {
  const auto is_letter = [](unsigned char c) { return std::isalnum(c) != 0; };
  const auto word = text.substr(0, std::max(1Z, std::ranges::find_if_not(text, is_letter) - text.begin()));
  text.remove_prefix(word.size());
  return word;
}

} // namespace

curl_handle make_curl_handle() { return curl_handle{create_in_libcurl(curl_easy_init)}; }

curl_multi make_curl_multi() { return {create_in_libcurl(curl_multi_init), curl_multi_cleanup}; }

void append_header(curl_headers& to, const std::string& line) {
  auto* const list = create_in_libcurl([&] { return curl_slist_append(to.get(), line.c_str()); });
  if (!to)
    to.reset(list);
}

void set_target(CURL* handle, const std::string& url, const char* protocols, const std::string& ca_file) {
  curl_easy_setopt(handle, CURLOPT_URL, url.c_str());
  curl_easy_setopt(handle, CURLOPT_PROTOCOLS_STR, protocols);
  curl_easy_setopt(handle, CURLOPT_PROXY, "");
  curl_easy_setopt(handle, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(handle, CURLOPT_USERAGENT, "signet");
  for (const auto& [option, variable] : {std::pair{CURLOPT_CAINFO, "SSL_CERT_FILE"}, {CURLOPT_CAPATH, "SSL_CERT_DIR"}})
    if (const char* named = std::getenv(variable); named != nullptr && *named != '\0')
      curl_easy_setopt(handle, option, named);
  if (!ca_file.empty()) {
    curl_easy_setopt(handle, CURLOPT_CAINFO, ca_file.c_str());
    curl_easy_setopt(handle, CURLOPT_CAPATH, static_cast<const char*>(nullptr));
  }
}

void set_untrusted_target(CURL* handle, const std::string& url, const char* protocols, address_check& check) {
  set_target(handle, url, protocols);
  // After a timeout, other requests do not wait for the name lookup of this one.
  curl_easy_setopt(handle, CURLOPT_QUICK_EXIT, 1L);
  curl_easy_setopt(handle, CURLOPT_OPENSOCKETFUNCTION, &open_checked_socket);
  curl_easy_setopt(handle, CURLOPT_OPENSOCKETDATA, &check);
  curl_easy_setopt(handle, CURLOPT_PREREQFUNCTION, &check_connection);
  curl_easy_setopt(handle, CURLOPT_PREREQDATA, &check);
}

long status_of(CURL* handle) {
  long out = 0;
  curl_easy_getinfo(handle, CURLINFO_RESPONSE_CODE, &out);
  return out;
}

std::chrono::seconds retry_after_of(CURL* handle, std::chrono::seconds cap) {
  curl_off_t asked_s = 0;
  curl_easy_getinfo(handle, CURLINFO_RETRY_AFTER, &asked_s);
  return std::chrono::seconds{std::clamp<curl_off_t>(asked_s, 0, cap.count())};
}

void answer_excerpt::collect(CURL* handle) {
  text_.clear();
  curl_easy_setopt(handle, CURLOPT_WRITEFUNCTION, &keep_answer_start);
  curl_easy_setopt(handle, CURLOPT_WRITEDATA, &text_);
}

std::string reason_in(std::string_view answer, std::string_view secrets) {
  constexpr std::size_t reason_bytes_max = 200, hidden_word_bytes_min = 4;
  std::set<std::string_view> hidden;
  while (!answer.empty() && !secrets.empty())
    if (const auto word = take_word(secrets); word.size() >= hidden_word_bytes_min)
      hidden.insert(word);
  std::string out;
  while (!answer.empty() && out.size() < reason_bytes_max) {
    const auto word = take_word(answer);
    if (word[0] > ' ' && word[0] <= '~' && word != "\"" && word != "\\")
      out += hidden.contains(word) ? "*" : word;
    else if (!out.empty() && !out.ends_with(' '))
      out += ' ';
  }
  return out.substr(0, std::min(reason_bytes_max, out.find_last_not_of(' ') + 1));
}

std::string describe_outcome(CURL* handle, CURLcode code, const answer_excerpt& answer, std::string_view secrets) {
  if (status_of(handle) == 0)
    return curl_easy_strerror(code);
  const auto reason = reason_in(answer.text(), secrets);
  return "status " + std::to_string(status_of(handle)) + (reason.empty() ? "" : ": " + reason);
}

} // namespace signet::net
