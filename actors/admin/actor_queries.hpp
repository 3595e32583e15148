#pragma once
// The answers of the route /bots about actors, their rows, and settings.

#include "messages/admin/bots.hpp"
#include "messages/envelope/data_key.hpp"
#include "storage/tables/tables.hpp"

namespace signet {

class query_service_handle;

/// Of the messages or mail that wait for one actor.
inline constexpr std::size_t mail_counted_max = 1'000;

result<permalink> find_deployed_bot(const storage::read_txn& txn, const std::string& name);
/// Whether any of its tables has a row.
bool has_rows_of_program(const storage::read_txn& txn, const permalink& bot, const permalink& actor);
/// Some of the actors behind `after`, in no order that means anything.
admin::bots::actor_page list_actors(const storage::read_txn& txn, const permalink& bot, const std::string& kind,
                                    const permalink& after);
/// The state of a conversation or of a row: JSON, or admin::bots::binary_state.
raw_json show_state(bytes_view data, bool is_json);
/// Adds to a conversation whom it has called, its mail, its tables, and some rows of `table` behind the key `after`.
void show_actor(const storage::read_txn& txn, const permalink& bot, const permalink& actor, const std::string& table,
                const std::string& after, admin::bots::conversation_state& into);

/// Blocks until the handler has answered.
result<admin::bots::query_answer> run_operator_query(const query_service_handle* service, const permalink& bot,
                                                     const admin::bots::query_request& asked);
admin::bots::configuration show_settings(const std::vector<bot_setting>& all);
/// No error quotes a value.
result<std::vector<bot_setting>> read_setting_changes(const admin::bots::configure_request& asked,
                                                      const std::vector<bot_setting>& current, const data_key& key);

} // namespace signet
