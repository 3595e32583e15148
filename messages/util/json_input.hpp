#pragma once
// The parser for all JSON that the node and the command line read. Copying, comparing and printing a value recurse, so
// a deeply nested document would overflow the stack. The SDK is installed without this module, and checks the same in
// bots/sdk/json_fields.cpp.

#include "messages/errors.hpp"

#include <nlohmann/json.hpp>

namespace signet {

struct json_limits {
  std::size_t bytes_max = std::size_t{1} << 30;
  std::size_t depth_max = 256;
};

/// Fails with too_large, and names the limit. It does not check the syntax.
status check_json_limits(std::string_view text, const json_limits& limits = {});

/// The result is_discarded() if the text is not JSON or exceeds a limit.
template <class Json = nlohmann::json>
Json parse_json(std::string_view text, const json_limits& limits = {}) {
  return check_json_limits(text, limits) ? Json::parse(text, nullptr, false) : Json(Json::value_t::discarded);
}

} // namespace signet
