#pragma once
// toml++ limits the nesting of values, but not the number of parts in a dotted key. It recurses once for each part.

#include <cstddef>
#include <optional>
#include <string_view>

namespace signet {

inline constexpr std::size_t toml_key_parts_max = 16;

/// The number of the first line with a key or table name of more than toml_key_parts_max parts.
std::optional<std::size_t> find_overlong_toml_key(std::string_view text);

} // namespace signet
