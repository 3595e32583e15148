#pragma once
// What a terminal shows of a message.

#include "messages/bytes.hpp"

#include <string>

namespace signet::cli {

/// Whether it is a JSON object or array.
bool is_json_body(bytes_view body);
/// Lines after the first are indented, so that none can pass for another message.
std::string readable_body(std::string_view type, bytes_view body);

} // namespace signet::cli
