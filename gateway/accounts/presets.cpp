#include "gateway/accounts/presets.hpp"

namespace signet::gateway {
namespace {

struct preset {
  /// Housekeeping topics, and those of is_fallback_filter(). A filter that starts with + yields to the owner's
  /// mappings, which are more specific.
  std::vector<std::string> ignore;
  std::uint32_t max_delivery_bytes = 0;
};

const std::map<std::string, preset>& presets() {
  static const std::map<std::string, preset> all{
      {"tasmota",
       {{"tasmota/discovery/#", "homeassistant/#", "cmnd/#", "+/+/LWT", "+/+/INFO1", "+/+/INFO2", "+/+/INFO3",
         "+/+/STATE", "+/+/UPTIME", "+/+/RESULT", "+/+/POWER", "+/+/STATUS"},
        1'200}},
      {"esphome", {{"esphome/discover/#", "homeassistant/#", "+/status", "+/debug"}}},
      {"zigbee2mqtt", {{"zigbee2mqtt/bridge/#", "+/bridge/#", "+/+/availability", "homeassistant/#"}}},
  };
  return all;
}

} // namespace

std::vector<std::string> preset_names() {
  std::vector<std::string> out;
  for (const auto& [name, settings] : presets())
    out.push_back(name);
  return out;
}

bool is_fallback_filter(const account_settings& of, std::string_view filter) {
  return (filter == "+/+/RESULT" || filter == "+/+/POWER") && std::ranges::count(of.ignore, "tasmota/discovery/#") > 0;
}

void apply_preset(const std::string& name, account_settings& to) {
  const auto& from = presets().at(name);
  for (const auto& each : from.ignore)
    if (std::ranges::count(to.ignore, each) == 0)
      to.ignore.push_back(each);
  if (from.max_delivery_bytes != 0)
    to.max_delivery_bytes = from.max_delivery_bytes;
  // All of them subscribe with QoS 0, and would otherwise run every old command again at each connection.
}

} // namespace signet::gateway
