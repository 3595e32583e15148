#pragma once
// Settings for common firmware.

#include "gateway/accounts/settings.hpp"

namespace signet::gateway {

std::vector<std::string> preset_names();
/// Whether a preset's ignore filter covers events, and so applies only to topics that have no recipient. Refusing those
/// would disconnect the device after each command.
bool is_fallback_filter(const account_settings& of, std::string_view filter);
/// Adds the settings of a preset. `name` is one of preset_names().
void apply_preset(const std::string& name, account_settings& to);

} // namespace signet::gateway
