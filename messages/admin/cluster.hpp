#pragma once
// POST /cluster: the nodes of the cluster. The leader answers; see actors/replica/operator_desk.hpp.

#include "messages/admin/endpoint.hpp"
#include "messages/errors.hpp"

namespace signet::admin::cluster {

struct member {
  std::string node{};
  std::uint64_t id{};
  std::string role{};
  bool leader{}, linked{}, alive{};
  std::string room{}; ///< free space: "fine", "low" or "full"
  std::optional<std::uint64_t> reads_level{}, heard_ms_ago{};
  std::optional<std::uint64_t> match_index{}, lag_entries{}; ///< only from a leader
  std::optional<std::string> zone{};                         ///< added by the node that was asked
  SIGNET_JSON_FIELDS(node, id, role, leader, linked, alive, room, reads_level, heard_ms_ago, match_index, lag_entries,
                     zone)
};

struct membership_change {
  std::string what{}, node{};
  bool votes{};
  std::optional<std::string> step{};     ///< while it is in progress
  std::optional<std::uint64_t> number{}; ///< when it has ended
  std::optional<std::string> outcome{};  ///< "done", or the error
  SIGNET_JSON_FIELDS(what, node, votes, step, number, outcome)
};

struct failure_domain {
  std::string zone{};
  std::uint64_t voters{}, alive{};
  bool survives{}; ///< a majority of the voters is alive without this zone
  SIGNET_JSON_FIELDS(zone, voters, alive, survives)
};

struct zone_report {
  std::vector<failure_domain> zones{};
  bool survives_any{}, zones_named{};
  SIGNET_JSON_FIELDS(zones, survives_any, zones_named)
};

struct state {
  std::string cluster{}, answered_by{}, leader{};
  bool stale{}, joining{}, removed{};
  std::uint64_t term{}, last_index{}, committed_index{}, applied_index{};
  std::uint64_t level{};
  std::vector<member> members{};
  std::vector<std::string> waiting_to_join{};
  std::vector<membership_change> orders{}; ///< in the log, and not done yet
  nullable<membership_change> change{};
  std::vector<membership_change> ended{};
  field_group<zone_report> domains{}; ///< added by the node that was asked
  SIGNET_JSON_FIELDS(cluster, answered_by, leader, stale, joining, removed, term, last_index, committed_index,
                     applied_index, level, members, waiting_to_join, orders, change, ended, domains)
};

struct node_request {
  std::string node{};
  bool votes{};
  SIGNET_JSON_FIELDS(node, votes)
};

struct started {
  bool begun = true;
  std::optional<std::uint64_t> number{}; ///< of a membership change; `ended` in the state reports its outcome
  SIGNET_JSON_FIELDS(begun, number)
};

struct file_loss_request {
  std::string node{}, token{};
  SIGNET_JSON_FIELDS(node, token)
};

struct leave_answer {
  bool granted = true;
  SIGNET_JSON_FIELDS(granted)
};

struct compaction {
  bool runs{};
  std::uint64_t rows_done{}, rows{};
  SIGNET_JSON_FIELDS(runs, rows_done, rows)
};

/// What a removed node answers to requests about the cluster or its data.
inline error removed_node_error() {
  return {ec::configuration,
          "this node was removed from the cluster, and its data is out of date; run the command on another node"};
}

inline constexpr std::string_view path = "/cluster";
inline constexpr endpoint<empty_object, state> show{path, "status"};
inline constexpr endpoint<node_request, started> add{path, "add"}, promote{path, "promote"}, remove{path, "remove"};
/// Without a node, leadership goes to the voter with the longest log.
inline constexpr endpoint<node_request, started> transfer{path, "transfer"};
/// Lets the change that is in progress continue; see storage/files/census.hpp.
inline constexpr endpoint<file_loss_request, empty_object> accept_file_loss{path, "accept-file-loss"};
/// Sent by a node whose store is damaged; see replicator::grant_leave.
inline constexpr endpoint<node_request, leave_answer> leave{path, "leave"};
/// These two concern the store of the node that is asked.
inline constexpr endpoint<empty_object, compaction> compact{path, "compact"}, compacting{path, "compacting"};

} // namespace signet::admin::cluster
