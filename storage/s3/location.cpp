#include "storage/s3/location.hpp"

#include <algorithm>

namespace signet::storage::s3 {

result<location> parse_location(std::string_view text) {
  // S3 allows 1,024 bytes in a key. The rest is reserved for the names below the prefix.
  constexpr std::size_t prefix_bytes_max = 900;
  const auto refuse = [&](const std::string& why) {
    return fail(ec::configuration, "cannot use the location " + std::string{text} + ": " + why);
  };
  if (!is_location(text))
    return refuse("write it as s3://BUCKET/PREFIX");
  const auto rest = text.substr(std::string_view{"s3://"}.size());
  const auto slash = std::min(rest.find('/'), rest.size());
  location out{std::string{rest.substr(0, slash)}, std::string{rest.substr(std::min(slash + 1, rest.size()))}};
  const auto is_alphanumeric = [](char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9'); };
  const auto is_allowed = [&](char c) { return is_alphanumeric(c) || c == '.' || c == '-' || c == '_'; };
  // The location is not quoted here, because the usual mistake is to put credentials in front of the bucket.
  if (out.bucket.empty() || !is_alphanumeric(out.bucket.front()) || !std::ranges::all_of(out.bucket, is_allowed))
    return fail(ec::configuration, "cannot use the s3:// location: it must start with a bucket name of lowercase "
                                   "letters, digits, dots and hyphens. Set the server in AWS_ENDPOINT_URL_S3");
  if (!out.prefix.empty() && !out.prefix.ends_with('/'))
    out.prefix += '/';
  if (out.prefix.size() > prefix_bytes_max)
    return refuse("the prefix is longer than " + std::to_string(prefix_bytes_max) + " bytes");
  return out;
}

} // namespace signet::storage::s3
