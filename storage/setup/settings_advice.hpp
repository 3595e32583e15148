#pragma once
// What to tell whoever writes cluster.conf, beyond the type and the range of a key.
#include "storage/setup/settings.hpp"

namespace signet {

/// What is allowed but seldom meant: an even number of founders, a zone whose loss stops the cluster, and so on. One
/// sentence each.
std::vector<std::string> settings_warnings(const node_settings& settings);

/// What to type instead of line `number` (from 1) of `text`, which is no TOML; `complaint` is that of the parser.
std::string advice_on_line(std::string_view text, std::size_t number, std::string_view complaint);

} // namespace signet
