#pragma once
// Settings for common firmware.

#include "gateway/accounts/settings.hpp"

namespace signet::gateway {

std::vector<std::string> preset_names();
/// Adds the settings of a preset. `name` is one of preset_names().
void apply_preset(const std::string& name, account_settings& to);

} // namespace signet::gateway
