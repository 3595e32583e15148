#pragma once
// Whether the other nodes have everything that signet recover would set aside.

#include "storage/setup/settings.hpp"

namespace signet {

struct recovery_risk {
  std::string what;
  bool is_certain = false; ///< false: the other nodes could not tell
};

/// For a stopped node. It asks the others over their links, for a few seconds at most.
std::optional<recovery_risk> find_recovery_risk(const node_settings& settings);

} // namespace signet
