#pragma once
// What has happened to each message, as its sender, the cluster and its readers have seen it.

#include "messages/bytes.hpp"
#include "tests/gateway_simulation/event_loop.hpp"

#include <set>

namespace signet::gateway::simulation {

struct message_record {
  std::string topic;
  wall_ms began{};
  std::uint32_t ttl_s = 0;
  bool is_exactly_once = false;                 ///< false again if the gateway loses its record of the message
  bool is_answered = false, is_refused = false; ///< to its sender
  bool was_accepted = false;                    ///< by the cluster, at any time
  bool is_processed = false;                    ///< by a reader of its recipient
  bool is_owed_locally = false;                 ///< to the persistent subscriber within its own account
  bool is_owed_across = false;                  ///< to the persistent subscriber in another account
  unsigned attempts = 0, local_deliveries = 0, deliveries_across = 0;
  std::set<const void*> owed_to{}; ///< the readers with a persistent session that have not processed it
};

class ledger {
public:
  /// Returns its payload, which starts with its number.
  std::string add(message_record what, std::size_t padding) {
    all.push_back(std::move(what));
    return std::to_string(all.size() - 1) + std::string(padding, '.');
  }
  static std::size_t number_in(std::string_view payload) { return std::stoul(std::string{payload.substr(0, 9)}); }
  message_record& of(std::string_view payload) { return all.at(number_in(payload)); }

  /// The manual allows duplicates, and the loss of sessions, after the store was lost or damaged.
  void note_store_loss() {
    has_lost_store = true;
    for (auto& each : all)
      each.is_exactly_once = each.is_exactly_once && each.is_answered;
  }

  std::vector<message_record> all;
  bool has_lost_store = false, has_restored_cluster = false;
};

inline std::string name_of(std::string_view payload) { return "message " + std::to_string(ledger::number_in(payload)); }

} // namespace signet::gateway::simulation
