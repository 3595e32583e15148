#pragma once
// The five keys of cluster.conf that have been renamed. A node refuses their former names.

#include <string>
#include <string_view>

namespace signet {

/// Both take a path such as "storage.scrub_interval_s", and return that of a key that was not renamed unchanged.
std::string current_key_name(std::string_view path);
/// JSON output has always had the former names, so it keeps them.
std::string former_key_name(std::string_view path);

/// Stored data: the cluster.conf in a recovery record of 0.4.0 may use the former names.
std::string with_current_key_names(std::string config);

} // namespace signet
