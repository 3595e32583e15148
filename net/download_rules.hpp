#pragma once
// The rules of RFC 9110 and RFC 6266 for the download of a file that never changes. There is no I/O here.

#include <cstdint>
#include <string>

namespace signet {

struct plain_request {
  std::string method, target, range, if_range, if_match, if_none_match;
  bool has_valid_host = true; ///< one Host header, or none in HTTP/1.0
};

struct download_plan {
  enum class kind { whole, partial, not_modified, precondition_failed, not_satisfiable };
  kind what = kind::whole;
  std::uint64_t first = 0, end = 0; ///< the bytes of the file to send, for `whole` and `partial`
};

/// Evaluates the preconditions and the range of a GET or HEAD. `etag` is strong, and includes its quotes.
download_plan plan_download(const plain_request& request, std::string_view etag, std::uint64_t size);

/// For the parts of HTTP that ignore case.
std::string ascii_lowercase(std::string_view text);
/// The path and query of a request target, which a proxy may have sent as a whole URL.
std::string_view origin_form(std::string_view target);
/// The Content-Type for a media type that a client has named. Text is UTF-8 unless it names a charset.
std::string content_type_for(std::string_view media_type);
/// The Content-Disposition for a name in UTF-8.
std::string content_disposition_for(std::string_view name);

} // namespace signet
