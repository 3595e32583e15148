#pragma once
// AWS Signature Version 4. The signing of libcurl 7.88 has defects in queries and in streamed bodies.

#include "messages/ids.hpp"
#include "storage/s3/access.hpp"

namespace signet::storage::s3 {

using fields = std::map<std::string, std::string>;

/// Encodes everything except unreserved characters and, in a path, slashes.
std::string percent_encoded(std::string_view text, bool is_path = false);
/// Sorted and encoded, as it is both signed and sent.
std::string query_text(const fields& query);
std::string sha256_hex(bytes_view content);
/// For the header Content-MD5.
std::string md5_base64(bytes_view content);
/// 20261226T175000Z
std::string compact_time(wall_ms time);

struct unsigned_request {
  std::string method, path, query; ///< encoded
  fields headers;                  ///< names in lower case, including host
  std::string body_sha256;
};
/// Returns the headers of the request, with those that authenticate it.
fields sign(unsigned_request request, const credentials& as, const std::string& region, wall_ms now);

} // namespace signet::storage::s3
