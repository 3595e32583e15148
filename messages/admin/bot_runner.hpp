#pragma once
// What the runner of a bot reports. Only the node on which the bot runs knows it.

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
  SIGNET_JSON_FIELDS(identity, epoch, release, unwritten, turns, messages, failures, dead_letters, in_doubt, outages,
                     restless, last_failure)
};

/// In the phase "no keys" it has a reason, and neither activity nor details.
struct runner_status {
  std::string bot{}, phase{};
  std::optional<std::string> reason{};
  field_group<runner_activity> activity{};
  field_group<runner_details> details{};
  SIGNET_JSON_FIELDS(bot, phase, reason, activity, details)
};

struct runner_summary {
  std::string phase{};
  field_group<runner_activity> activity{};
  SIGNET_JSON_FIELDS(phase, activity)
};

struct bot_log_line {
  std::uint64_t number{}, time_ms{};
  std::string line{};
  SIGNET_JSON_FIELDS(number, time_ms, line)
};

} // namespace signet::admin
