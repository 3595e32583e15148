#include "messages/util/json_input.hpp"

namespace signet {

status check_json_limits(std::string_view text, const json_limits& limits) {
  if (text.size() > limits.bytes_max)
    return fail(ec::too_large, "the JSON has more than " + std::to_string(limits.bytes_max) + " bytes");
  std::size_t depth = 0;
  bool is_quoted = false;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const char each = text[at];
    if (each == '"')
      is_quoted = !is_quoted;
    else if (is_quoted)
      at += each == '\\' ? 1 : 0;
    else if (each == '[' || each == '{')
      ++depth;
    else if ((each == ']' || each == '}') && depth > 0)
      --depth;
    if (depth > limits.depth_max)
      return fail(ec::too_large, "the JSON is nested more than " + std::to_string(limits.depth_max) + " levels deep");
  }
  return {};
}

} // namespace signet
