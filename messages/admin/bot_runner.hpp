#pragma once
// What the runner of a bot reports. The leader copies its own report to the other nodes.

#include "messages/util/json_struct.hpp"

namespace signet::admin {

/// Contains nothing that a program or a user wrote, so it may be shown in the status of the node.
struct runner_activity {
  std::string host{};
  std::uint64_t conversations{}, running{}, backing_off{}, hosts_lost{}, in_outage{}, calls{};
  bool never_rests{};
  std::string last_cause{};
  SIGNET_JSON_FIELDS(host, conversations, running, backing_off, hosts_lost, in_outage, calls, never_rests, last_cause)
};

struct runner_details {
  std::string identity{};
  std::uint64_t epoch{}, release{}, unwritten{}, turns{}, messages{}, failures{}, dead_letters{}, in_doubt{};
  std::map<std::string, std::uint64_t> outages{};
  std::string restless{}, last_failure{};
  bool process_failed{}; ///< `last_failure` is one of the current release's process
  SIGNET_JSON_FIELDS(identity, epoch, release, unwritten, turns, messages, failures, dead_letters, in_doubt, outages,
                     restless, last_failure, process_failed)
};

/// A node on which turns of the bot may run.
struct executor_status {
  std::string node{};
  std::string host{}; ///< ready, starting, none, or unavailable if the node is not used at all
  std::uint64_t running{}, runs{};
  std::string reason{}; ///< why its host is not ready, in words of a node
  SIGNET_JSON_FIELDS(node, host, running, runs, reason)
};

/// What the leader's runner reports. A node without peers has none.
struct cluster_runner_status {
  std::string leader{};
  field_group<runner_activity> activity{};
  field_group<runner_details> details{};
  std::vector<executor_status> nodes{};
  SIGNET_JSON_FIELDS(leader, activity, details, nodes)
};

struct cluster_runner_summary {
  std::string leader{};
  field_group<runner_activity> activity{};
  std::vector<executor_status> nodes{};
  SIGNET_JSON_FIELDS(leader, activity, nodes)
};

/// In the phase "no keys" it has a reason, and neither activity nor details.
struct runner_status {
  std::string bot{}, phase{};
  std::optional<std::string> reason{};
  field_group<runner_activity> activity{};
  field_group<runner_details> details{};
  std::optional<cluster_runner_status> cluster{};
  SIGNET_JSON_FIELDS(bot, phase, reason, activity, details, cluster)
};

struct runner_summary {
  std::string phase{};
  field_group<runner_activity> activity{};
  std::optional<cluster_runner_summary> cluster{};
  SIGNET_JSON_FIELDS(phase, activity, cluster)
};

struct bot_log_line {
  std::uint64_t number{}, time_ms{};
  std::string line{};
  std::optional<std::string> node{}; ///< that has logged it; a node without peers does not say
  SIGNET_JSON_FIELDS(number, time_ms, line, node)
};

} // namespace signet::admin
