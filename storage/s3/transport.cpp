#include "storage/s3/transport.hpp"

#include "net/curl.hpp"

namespace signet::storage::s3 {
namespace {

using steady = std::chrono::steady_clock;

struct transfer {
  const http_request& request;
  const std::function<bool()>& interrupted;
  bytes_view unsent = request.body;
  bytes received{};
  curl_off_t moved_bytes = 0;
  steady::time_point moved_at = steady::now();

  static std::size_t send(char* into, std::size_t, std::size_t size, void* data) {
    auto& unsent = static_cast<transfer*>(data)->unsent;
    size = std::min(size, unsent.size());
    std::ranges::copy(unsent.first(size), into);
    unsent = unsent.subspan(size);
    return size;
  }

  /// libcurl sends the body again if the server has closed a reused connection.
  static int seek(void* data, curl_off_t offset, int) {
    auto& self = *static_cast<transfer*>(data);
    self.unsent = self.request.body.subspan(static_cast<std::size_t>(offset));
    return CURL_SEEKFUNC_OK;
  }

  static std::size_t receive(char* from, std::size_t, std::size_t size, void* data) {
    auto& self = *static_cast<transfer*>(data);
    if (self.received.size() + size > self.request.answer_bytes_max)
      return 0;
    append(self.received, as_bytes({from, size}));
    return size;
  }

  static int watch(void* data, curl_off_t, curl_off_t received_bytes, curl_off_t, curl_off_t sent_bytes) {
    auto& self = *static_cast<transfer*>(data);
    if (std::exchange(self.moved_bytes, received_bytes + sent_bytes) != received_bytes + sent_bytes)
      self.moved_at = steady::now();
    return self.interrupted() || steady::now() - self.moved_at > self.request.stall_timeout ? 1 : 0;
  }
};

std::string header_of(CURL* handle, const char* name) {
  curl_header* found = nullptr;
  return curl_easy_header(handle, name, 0, CURLH_HEADER, -1, &found) == CURLHE_OK ? found->value : "";
}

std::unexpected<error> failure_of(CURLcode code) {
  switch (code) {
    case CURLE_ABORTED_BY_CALLBACK: return fail(ec::io, "the request timed out");
    case CURLE_WRITE_ERROR: return fail(ec::too_large, "the answer is larger than expected");
    case CURLE_PEER_FAILED_VERIFICATION:
    case CURLE_SSL_CACERT_BADFILE:
      return fail(ec::configuration,
                  "the server's certificate cannot be verified; for a private CA, set s3.ca_file or AWS_CA_BUNDLE");
    case CURLE_URL_MALFORMAT: return fail(ec::configuration, "the endpoint is not a valid URL");
    default: return fail(ec::io, curl_easy_strerror(code));
  }
}

} // namespace

transport::transport(std::string ca_file, std::function<bool()> interrupted)
    : ca_file_{std::move(ca_file)}, interrupted_{std::move(interrupted)}, handle_{net::make_curl_handle().release(),
                                                                                  curl_easy_cleanup} {}

result<http_response> transport::exchange(const http_request& request) {
  constexpr long buffer_bytes = 512 << 10;
  auto* const handle = handle_.get();
  net::curl_headers headers;
  net::append_header(headers, "Expect:");
  for (const auto& [name, content] : request.headers)
    net::append_header(headers, name + ": " + content);
  transfer state{request, interrupted_};
  const auto set = [&](CURLoption option, auto to) { curl_easy_setopt(handle, option, to); };
  curl_easy_reset(handle);
  net::set_target(handle, request.url, "http,https", ca_file_);
  set(CURLOPT_PATH_AS_IS, 1L); // "." and ".." are ordinary parts of a key
  set(CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});
  set(CURLOPT_CUSTOMREQUEST, request.method.c_str());
  set(CURLOPT_HTTPHEADER, headers.get());
  set(CURLOPT_BUFFERSIZE, buffer_bytes);
  set(CURLOPT_WRITEFUNCTION, transfer::receive);
  set(CURLOPT_WRITEDATA, &state);
  set(CURLOPT_NOPROGRESS, 0L);
  set(CURLOPT_XFERINFOFUNCTION, transfer::watch);
  set(CURLOPT_XFERINFODATA, &state);
  if (request.method == "PUT" || request.method == "POST") {
    set(CURLOPT_UPLOAD, 1L);
    set(CURLOPT_INFILESIZE_LARGE, static_cast<curl_off_t>(request.body.size()));
    set(CURLOPT_UPLOAD_BUFFERSIZE, buffer_bytes);
    set(CURLOPT_READFUNCTION, transfer::send);
    set(CURLOPT_READDATA, &state);
    set(CURLOPT_SEEKFUNCTION, transfer::seek);
    set(CURLOPT_SEEKDATA, &state);
  }
  if (const auto code = curl_easy_perform(handle); code != CURLE_OK)
    return failure_of(code);
  http_response out{net::status_of(handle),
                    header_of(handle, "etag"),
                    header_of(handle, "content-range"),
                    {},
                    std::move(state.received)};
  out.retry_after = net::retry_after_of(handle, std::chrono::minutes{1});
  if (const auto date = curl_getdate(header_of(handle, "date").c_str(), nullptr); date > 0)
    out.date = wall_ms{static_cast<std::uint64_t>(date) * 1'000};
  return out;
}

} // namespace signet::storage::s3
