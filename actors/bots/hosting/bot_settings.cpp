#include "actors/bots/hosting/bot_settings.hpp"

#include "actors/requests/client_access.hpp"
#include "messages/envelope/labels.hpp"
#include "recorded_settings.hpp"

#include <nlohmann/json.hpp>
#include <sstream>

namespace signet {
namespace {

/// Without the white space around it.
void add_if_distinctive(std::string_view text, auto& to) {
  constexpr std::string_view space = " \t\r\n";
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(space)));
  text = text.substr(0, text.find_last_not_of(space) + 1);
  if (text.size() >= secret_bytes_min)
    to.emplace(text);
}

/// As JSON with and without ASCII escapes, and as Python and JavaScript show a string inside a dictionary.
void add_escaped_forms(const std::string& secret, auto& to) {
  for (const bool is_ascii : {false, true}) {
    const auto quoted = nlohmann::json(secret).dump(-1, ' ', is_ascii, nlohmann::json::error_handler_t::replace);
    auto escaped = quoted.substr(1, quoted.size() - 2);
    add_if_distinctive(escaped, to);
    for (auto at = escaped.find("\\\""); at != std::string::npos; at = escaped.find("\\\"", at + 1))
      escaped.erase(at, 1);
    add_if_distinctive(escaped, to);
  }
}

void hide_all(const auto& secrets, std::string& text) {
  for (const auto& secret : secrets)
    for (auto at = text.find(secret); at != std::string::npos; at = text.find(secret, at + secret_shown.size()))
      text.replace(at, secret.size(), secret_shown);
}

} // namespace

void bot_settings::take(const std::vector<bot_setting>& changes, const data_key* key) {
  if (key != nullptr) {
    callback_secret_ = hash(label::actor, {as_bytes(bots::callback_secret_setting), key->raw()}).hex();
    hidden_.insert(callback_secret_);
  }
  for (const auto& each : changes) {
    const bool is_secret = each.what == bot_setting::kind::secret;
    if (is_secret)
      secret_names_.insert(each.name);
    else
      secret_names_.erase(each.name);
    if (each.what == bot_setting::kind::none) {
      values.erase(each.name);
    } else if (each.name.starts_with(host_grant)) {
      grants.hosts.insert(each.name.substr(host_grant.size()));
    } else if (each.name.starts_with(address_grant)) {
      grants.addresses.insert(each.name.substr(address_grant.size()));
    } else if (each.name.starts_with(client_grant)) {
      clients.insert(each.name.substr(client_grant.size()));
    } else if (!is_secret || key == nullptr) {
      values[each.name] = is_secret ? secret_shown : as_text(each.value);
    } else if (const auto opened = key->decrypt(as_bytes(each.name), each.value)) {
      const auto& secret = values[each.name] = as_text(opened->view());
      hidden_.insert(secret);
      add_if_distinctive(secret, hidden_);
      add_escaped_forms(secret, hidden_lines_);
      std::istringstream lines{secret};
      for (std::string line; std::getline(lines, line);)
        add_if_distinctive(line, hidden_lines_);
    }
  }
}

bots::text_map bot_settings::for_turns() const {
  auto out = values;
  for (const auto& name : secret_names_)
    if (values.contains(name))
      out[std::string{bots::secret_names_setting}] += name + " ";
  return out;
}

bots::text_map bot_settings::for_new_turn(const bots::turn_request& request) const {
  auto out = for_turns();
  if (request.contract >= bots::contract_of_outcomes && values.contains("callback_url"))
    out.emplace(bots::callback_secret_setting, callback_secret_);
  return out;
}

void bot_settings::hide_secrets(std::string& text) const { hide_all(hidden_, text); }

void bot_settings::hide_parts_of_secrets(std::string& text) const {
  hide_all(hidden_, text);
  hide_all(hidden_lines_, text);
}

} // namespace signet
