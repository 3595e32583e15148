#pragma once
// What the operator has set for a bot. Grants stand among the settings as "host NAME:PORT", "address ADDRESS"
// and "client NAME=PERMALINK".

#include "messages/entries/actor_parts.hpp"
#include "messages/envelope/data_key.hpp"
#include "net/http_grants.hpp"
#include "signet/turn.hpp"

namespace signet {

inline constexpr std::string_view host_grant = "host ", address_grant = "address ";
/// What people and replays see in place of a secret.
inline constexpr std::string_view secret_shown = "(secret)";
/// Shorter text occurs by chance.
inline constexpr std::size_t secret_bytes_min = 8;

class bot_settings {
public:
  /// In order. Without a key, secrets are secret_shown.
  void take(const std::vector<bot_setting>& changes, const data_key* key = nullptr);
  /// For the answer of a service: only whole secrets are replaced.
  void hide_secrets(std::string& text) const;
  /// For what a program says. Its log comes line by line, so the longer lines of a secret are replaced, too.
  void hide_parts_of_secrets(std::string& text) const;
  /// With the names of the secrets, which a program must keep out of its journal.
  bots::text_map for_turns() const;
  /// For a turn that is not a replay. From feature level 5 on, it also gets the secret for callbacks.
  bots::text_map for_new_turn(const bots::turn_request& request) const;

  bots::text_map values;
  http_grants grants;
  std::set<std::string> clients; ///< as NAME=PERMALINK

private:
  /// Also replaced ones, which turns and requests at work still know. One that begins with another comes before it.
  std::set<std::string, std::greater<>> hidden_, hidden_lines_;
  std::set<std::string> secret_names_;
  std::string callback_secret_;
};

} // namespace signet
