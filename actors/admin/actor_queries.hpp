#pragma once
// What bot_desk answers about actors, their rows, and settings.

#include "messages/envelope/data_key.hpp"
#include "storage/tables/tables.hpp"

#include <nlohmann/json.hpp>

namespace signet {

/// {"actors":[…], "after":HEX or null}: some of those behind `after`, in no order that means anything.
nlohmann::json list_actors(const storage::read_txn& txn, const permalink& bot, const std::string& kind,
                           const permalink& after);
/// Adds to a conversation whom it has called, its mail, its tables, and some rows of `table` behind the key `after`.
void show_actor(const storage::read_txn& txn, const permalink& bot, const permalink& actor, const std::string& table,
                const std::string& after, nlohmann::json& into);

/// {"settings":{…}, "hosts":[…], "addresses":[…]}, without secrets.
nlohmann::json show_settings(const std::vector<bot_setting>& all);
/// Of {"set":{…}, "secrets":{…}, "unset":[…], "hosts":[…], "addresses":[…]}. No error quotes a value.
result<std::vector<bot_setting>> read_setting_changes(const nlohmann::json& asked,
                                                      const std::vector<bot_setting>& standing, const data_key& key);

} // namespace signet
