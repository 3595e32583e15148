#pragma once
// What the gateway last knew of the MQTT clients of an account.
//
//   devices   account → the record as JSON

#include "gateway/accounts/settings.hpp"
#include "gateway/store/store.hpp"
#include "messages/util/json_input.hpp"

namespace signet::gateway {

struct device_record {
  std::uint32_t connections = 0;
  std::uint64_t connected_ms = 0, seen_ms = 0;   ///< 0: never
  std::string address{}, client{}, credential{}; ///< of the last connection
  std::vector<std::string> credentials{};        ///< of those that are open
  std::uint64_t refused_ms = 0;
  std::string refusal{};
  bool is_watched = false; ///< a bot to which it has sent follows presence
  bool is_online = false;  ///< its presence_session may be open in the cluster
  SIGNET_JSON_FIELDS(connections, connected_ms, seen_ms, address, client, credential, credentials, refused_ms, refusal,
                     is_watched, is_online)
};

inline device_record read_device_record(const storage::read_txn& txn, const account_id& account) {
  const auto row = find_row(txn, table::devices, account.view());
  return row ? read_json<device_record>(parse_json(as_text(*row))) : device_record{};
}

} // namespace signet::gateway
