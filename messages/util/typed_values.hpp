#pragma once
// Spans of time as people type and read them. Seconds; 0: for ever.

#include "messages/errors.hpp"

namespace signet {

/// "30d", "1.5 years", "forever". configuration: says what to type.
result<std::uint32_t> read_span(std::string_view text);
std::string span_text(std::uint32_t seconds);

} // namespace signet
