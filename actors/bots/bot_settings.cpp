#include "actors/bots/bot_settings.hpp"

#include <sstream>

namespace signet {

void bot_settings::take(const std::vector<bot_setting>& changes, const data_key* key) {
  for (const auto& each : changes) {
    const bool is_secret = each.what == bot_setting::kind::secret;
    if (each.what == bot_setting::kind::none) {
      values.erase(each.name);
    } else if (each.name.starts_with(host_grant)) {
      grants.hosts.insert(each.name.substr(host_grant.size()));
    } else if (each.name.starts_with(address_grant)) {
      grants.addresses.insert(each.name.substr(address_grant.size()));
    } else if (!is_secret || key == nullptr) {
      values[each.name] = is_secret ? secret_shown : as_text(each.value);
    } else if (const auto opened = key->decrypt(as_bytes(each.name), each.value)) {
      std::istringstream lines{values[each.name] = as_text(opened->view())};  // a log comes line by line
      for (std::string line; std::getline(lines, line);)
        if (!line.empty())
          hidden_.insert(line);
    }
  }
}

void bot_settings::hide_secrets(std::string& text) const {
  for (const auto& secret : hidden_)
    for (auto at = text.find(secret); at != std::string::npos; at = text.find(secret, at + secret_shown.size()))
      text.replace(at, secret.size(), secret_shown);
}

} // namespace signet
