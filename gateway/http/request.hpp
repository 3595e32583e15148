#pragma once
// The head of an HTTP request, and the parsers for its parts. There is no I/O here.

#include "messages/errors.hpp"
#include "net/download_rules.hpp"

#include <map>
#include <optional>
#include <vector>

namespace signet::gateway {

struct http_request {
  std::string method;
  std::vector<std::string> path; ///< its segments, decoded
  std::map<std::string, std::string> query;
  std::string raw_query{};                    ///< as it stands in the URL
  std::map<std::string, std::string> headers; ///< by name in lower case; a repeated header is one list
  std::optional<std::uint64_t> content_length;

  /// Empty if it is absent.
  std::string header(const std::string& name) const;
  std::string parameter(const std::string& name) const;
  /// A whole number of at most `max`. For seconds, "s" may follow it. configuration: names the parameter.
  result<std::uint32_t> number(const std::string& name, std::uint32_t max, std::uint32_t if_absent) const;
  /// configuration: there is another parameter, which may be a typing mistake.
  status allow_parameters(std::initializer_list<std::string_view> names) const;
};

/// Sets `path`, `query` and `raw_query`. malformed.
status parse_target(std::string_view target, http_request& into);

/// Whether an Accept header ranks `type` above `other`: by weight, then by how specific their ranges are, then by
/// order.
bool prefers(std::string_view accept, std::string_view type, std::string_view other);
/// Whether the value of Host is one host with an optional port. A repeated header is not.
bool is_valid_host(std::string_view host);

struct basic_credentials {
  std::string user, password;
};
std::optional<basic_credentials> parse_basic_credentials(std::string_view authorization);

/// The value of Idempotency-Key, with or without its quotes. configuration: it is empty or too long.
result<std::string> parse_idempotency_key(std::string_view header);

} // namespace signet::gateway
