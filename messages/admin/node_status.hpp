#pragma once
// GET /status. Metrics, readiness, `signet status` and `signet doctor` are computed from it. Most parts are optional,
// because a service may not run, an older node may not have the part, and a status for watchers may be shortened.

#include "messages/admin/bot_runner.hpp"
#include "messages/admin/clock.hpp"
#include "messages/admin/retention.hpp"
#include "messages/admin/service_status.hpp"

namespace signet::admin {

/// The status of a service, or the reason why it did not answer.
template <class Status>
struct service_reply {
  field_group<Status> values{};
  std::optional<std::string> problem{};
  SIGNET_JSON_FIELDS(values, problem)
};

/// Not present if the service does not run or did not answer.
template <class Status>
field_group<Status> values_of(const std::optional<service_reply<Status>>& reply) {
  return reply ? reply->values : field_group<Status>{};
}

/// The JSON names are the ids of the services in the supervision tree.
struct service_replies {
  std::optional<service_reply<fan_out_status>> fan_out{};
  std::optional<service_reply<cursors_status>> cursors{};
  std::optional<service_reply<senders_status>> senders{};
  std::optional<service_reply<sessions_status>> sessions{};
  std::optional<service_reply<counters>> security{};
  std::optional<service_reply<files_status>> files{};

  template <class Visitor>
  void visit_json_fields(Visitor& visit) {
    visit("fan-out", fan_out);
    visit("cursors", cursors);
    visit("senders", senders);
    visit("sessions", sessions);
    visit("security", security);
    visit("files", files);
  }
};

struct process_status {
  std::int64_t start_time_s{};
  std::optional<std::uint64_t> resident_bytes{}, open_fds{};
  SIGNET_JSON_FIELDS(start_time_s, resident_bytes, open_fds)
};

struct supervised_child {
  std::string id{}, kind{}, state{};
  std::uint64_t restarts{};
  std::string last_reason{};
  std::uint64_t in_state_ms{};
  std::optional<bool> answered{}; ///< only present when false
  std::optional<std::uint64_t> files{}, active_actors{};
  omitted_if_empty<supervised_child> children;
  SIGNET_JSON_FIELDS(id, kind, state, restarts, last_reason, in_state_ms, answered, files, active_actors, children)
};

struct supervision_tree {
  std::string strategy{};
  bool stopping{};
  std::vector<supervised_child> children{};
  SIGNET_JSON_FIELDS(strategy, stopping, children)
};

struct seals_status {
  std::uint64_t size{};
  double lag_s{};
  std::optional<std::uint64_t> time_ms{}; ///< of the newest tree head
  std::optional<double> age_s{};
  SIGNET_JSON_FIELDS(size, lag_s, time_ms, age_s)
};

struct backup_status {
  std::uint64_t time_ms{};
  double age_s{};
  SIGNET_JSON_FIELDS(time_ms, age_s)
};

struct bot_overview {
  std::string bot{}, name{};
  bool paused{};
  std::uint64_t turns{}, failures{}, dead_letters{}, failed_invocations{}, users_waiting{};
  nullable<runner_summary> here{}; ///< null if the runner did not answer at once
  SIGNET_JSON_FIELDS(bot, name, paused, turns, failures, dead_letters, failed_invocations, users_waiting, here)
};

/// A process that keeps a read transaction open.
struct long_reader {
  std::int64_t pid{};
  std::string program{};
  std::uint64_t for_s{};
  SIGNET_JSON_FIELDS(pid, program, for_s)
};

struct store_status {
  std::uint64_t live_bytes{};
  std::optional<std::int64_t> bytes_per_day{}, full_in_s{};
  SIGNET_JSON_FIELDS(live_bytes, bytes_per_day, full_in_s)
};

struct store_damage {
  std::uint64_t time_ms{};
  std::string what{};
  SIGNET_JSON_FIELDS(time_ms, what)
};

struct certificate_status {
  std::int64_t left_s{};
  SIGNET_JSON_FIELDS(left_s)
};

struct connections_status {
  std::uint64_t open{}, strangers{}, accepted{}, bytes_in{}, bytes_out{}, packets_in{};
  std::uint64_t malformed{}, output_full{}, gate_refusals{};
  SIGNET_JSON_FIELDS(open, strangers, accepted, bytes_in, bytes_out, packets_in, malformed, output_full, gate_refusals)
};

struct problem {
  bool urgent{}; ///< some clients are not served, or soon will not be
  std::string what{}, next{};
  SIGNET_JSON_FIELDS(urgent, what, next)
};

struct node_status {
  std::string node{}, zone{}, version{}, cluster{}, node_key{};
  std::uint64_t time_ms{};
  bool encrypted{}, stopping{}, joining{}, ready{};
  std::vector<std::string> listening{};
  std::string restore_waits_for{};
  std::vector<problem> problems{};
  service_reply<replica_status> replica{};
  std::vector<replica_member> cluster_members{}; ///< without this node
  field_group<service_replies> services = service_replies{};
  std::optional<links_status> links{};
  std::optional<connections_status> connections{};
  std::optional<certificate_status> certificate{};
  std::optional<admin::clock::state> clock{};
  std::optional<process_status> process{};
  std::optional<supervision_tree> supervision{};
  std::vector<bot_overview> bots{};
  counters rows{}, security_events{};
  std::optional<seals_status> seals{};
  std::optional<backup_status> backup{};
  std::uint64_t backup_overdue_s{}; ///< on the leader: since when a scheduled backup has been due without success
  std::optional<store_status> store{};
  std::optional<admin::retention::state> retention{};
  std::vector<long_reader> long_readers{};
  std::vector<store_damage> damage{};
  std::vector<store_repair> healed{};
  std::uint64_t looked_through{}; ///< completed scrubs of the store
  counters pushes{};              ///< the Web Push requests of this process, by result
  std::uint64_t recovery_record_overdue_s{};
  bool backup_verification_failed{};
  std::uint64_t backup_safe_age_s{}; ///< on the leader: since when backup.location has lacked a part of the log
  bool on_hold{};
  SIGNET_JSON_FIELDS(node, zone, version, cluster, node_key, time_ms, encrypted, stopping, joining, ready, listening,
                     restore_waits_for, problems, replica, cluster_members, services, links, connections, certificate,
                     clock, process, supervision, bots, rows, security_events, seals, backup, backup_overdue_s, store,
                     retention, long_readers, damage, healed, looked_through, pushes, recovery_record_overdue_s,
                     backup_verification_failed, backup_safe_age_s, on_hold)
};

inline constexpr std::string_view status_path = "/status";

} // namespace signet::admin
