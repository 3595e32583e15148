#pragma once
// s3://BUCKET/PREFIX, as the operator writes it.

#include "messages/errors.hpp"

namespace signet::storage::s3 {

struct location {
  std::string bucket;
  std::string prefix; ///< empty, or ends with a slash; not percent-encoded

  /// s3://BUCKET/PREFIX/NAME
  std::string url_of(std::string_view name = {}) const { return "s3://" + bucket + "/" + prefix + std::string{name}; }
};

inline bool is_location(std::string_view text) { return text.starts_with("s3://"); }
/// configuration: says what is wrong.
result<location> parse_location(std::string_view text);

} // namespace signet::storage::s3
