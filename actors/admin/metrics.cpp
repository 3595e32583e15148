#include "actors/admin/metrics.hpp"

#include "actors/admin/health.hpp"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <limits>
#include <optional>
#include <prometheus/text_serializer.h>
#include <unistd.h>

namespace signet {
namespace {
using prometheus::ClientMetric;
using prometheus::MetricFamily;
using prometheus::MetricType;

constexpr auto gauge = MetricType::Gauge;
constexpr auto counter = MetricType::Counter;

/// The value of a sample: a number or a bool of the status. A field that is absent gives no sample.
struct sample {
  sample(auto number) : value{static_cast<double>(number)} {}
  template <class Number>
  sample(const std::optional<Number>& number) : value{number} {}
  std::optional<double> value;
};

/// Only what cluster.conf, a bot's definition or this program could have named. Ids and keys are 32 hexadecimal digits and
/// more: whatever looks like one is not exported, wherever it came from.
bool may_be_a_label(const std::string& text) {
  const auto is_hex = [](char c) { return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f') || (c >= 'A' && c <= 'F'); };
  std::size_t run = 0, longest = 0;
  for (char c : text) {
    const bool plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' || c == '_' || c == '-';
    if (!plain)
      return false;
    run = is_hex(c) ? run + 1 : 0;
    longest = std::max(longest, run);
  }
  return !text.empty() && text.size() <= 64 && longest < 32;
}

class page {
public:
  void add(const char* name, const char* help, MetricType type, sample from, const char* label = nullptr,
           const std::string& label_value = {}) {
    std::vector<ClientMetric::Label> labels;
    if (label)
      labels.push_back({label, label_value});
    add(name, help, type, from, std::move(labels));
  }
  void add(const char* name, const char* help, MetricType type, sample from, std::vector<ClientMetric::Label> labels) {
    if (!from.value || !std::ranges::all_of(labels, may_be_a_label, &ClientMetric::Label::value))
      return;
    ClientMetric one;
    one.label = std::move(labels);
    (type == counter ? one.counter.value : one.gauge.value) = *from.value;
    family(name, help, type).metric.push_back(std::move(one));
  }
  void add_each(const char* name, const char* help, MetricType type, const admin::counters& values, const char* label) {
    for (const auto& [key, value] : values)
      add(name, help, type, value, label, key);
  }
  void add_refusals(const char* kind, sample count) { add("signet_refusals_total",
      "Requests, packets and connections refused, by kind", counter, count, "kind", kind); }
  void add_queue(const char* queue, sample length) { add("signet_queue_length", "Items waiting, by queue", gauge, length, "queue", queue); }
  void add_histogram(const char* name, const char* help, const admin::histogram_status& from) {
    const auto& [bounds, counts, sum] = from;
    if (counts.size() != bounds.size() + 1)
      return;
    ClientMetric one;
    for (std::size_t i = 0; i < counts.size(); ++i) {
      one.histogram.sample_count += counts[i];
      one.histogram.bucket.push_back(
        {one.histogram.sample_count, i < bounds.size() ? bounds[i] : std::numeric_limits<double>::infinity()});
    }
    one.histogram.sample_sum = sum;
    family(name, help, MetricType::Histogram).metric.push_back(std::move(one));
  }
  std::string text() const { return prometheus::TextSerializer{}.Serialize(families_); }

private:
  MetricFamily& family(const char* name, const char* help, MetricType type) {
    for (auto& each : families_)
      if (each.name == name)
        return each;
    return families_.emplace_back(MetricFamily{name, help, type, {}});
  }
  std::vector<MetricFamily> families_;
};

void add_replica(page& out, const admin::replica_status& replica) {
  for (const char* role : {"follower", "candidate", "leader", "joining", "removed"})
    out.add("signet_raft_role",
            "1 for the current Raft role of this node, 0 for the other roles", gauge, replica.role == role, "role", role);
  out.add("signet_raft_term", "Current Raft term", gauge, replica.term);
  out.add("signet_raft_leads_surely",
          "1 while this node is the leader and has committed an entry in its term", gauge, replica.leads_surely);
  out.add("signet_cluster_feature_level", "Cluster feature level that this node has applied; it rises once all nodes are upgraded",
          gauge, replica.level);
  out.add("signet_log_last_index", "Index of the last log entry on this node", gauge, replica.last_index);
  out.add("signet_log_committed_index", "Highest log index that this node knows to be committed", gauge, replica.committed_index);
  out.add("signet_log_applied_index", "Highest log index applied on this node", gauge, replica.applied_index);
  out.add("signet_in_flight_entries", "Proposals accepted and not yet answered", gauge, replica.in_flight_entries);
  out.add("signet_in_flight_bytes", "Bytes of proposals accepted and not yet answered", gauge, replica.in_flight_bytes);
  out.add("signet_replica_turns_total", "Iterations of the replica's event loop", counter, replica.turns);
  out.add("signet_proposals_answered_total", "Proposals answered", counter, replica.answers);
  out.add("signet_disk_low", "1 while new messages are refused because free space is low", gauge, replica.disk_low);
  out.add("signet_disk_free_bytes", "Free space on the file system that holds the store", gauge, replica.disk_free_bytes);
  out.add("signet_map_bytes", "Maximum size of the store (the LMDB map size)", gauge, replica.map_bytes);
  out.add("signet_map_used_bytes", "Bytes of the LMDB map in use, including reusable pages", gauge, replica.map_used_bytes);
  out.add("signet_log_beginning_index",
          "Log index of the snapshot from which verify and new nodes start; it advances weekly while records are pruned",
          gauge, replica.beginning_index);
  out.add_refusals("proposal", replica.refused);
  out.add_histogram("signet_commit_seconds", "Time from a proposal until it is durable on a majority and applied", replica.commit_seconds);
  out.add_histogram("signet_sync_seconds", "Duration of one durable write to the tail file or the data file", replica.sync_seconds);
  out.add_histogram("signet_turn_entries", "Proposals answered per iteration of the replica's event loop", replica.turn_entries);
}

void add_cluster_size(page& out, const std::vector<admin::replica_member>& members) {
  if (members.empty())
    return;
  const auto voters = std::ranges::count_if(members, [](const auto& each) { return each.voter; });
  const auto voters_alive = std::ranges::count_if(members, [](const auto& each) { return each.voter && each.alive; });
  out.add("signet_cluster_members", "Nodes in the latest cluster configuration", gauge, members.size());
  out.add("signet_cluster_voters", "Voters in the latest cluster configuration", gauge, voters);
  out.add("signet_cluster_voters_alive", "Voters that this node considers alive; writes need a majority of the voters",
          gauge, voters_alive);
}

void add_peers(page& out, const admin::node_status& status) {
  for (const auto& peer : status.cluster_members) {
    out.add("signet_peer_linked", "1 while this node can send to the peer", gauge, peer.linked, "peer", peer.node);
    out.add("signet_peer_voter", "1 if the peer is a voter", gauge, peer.voter, "peer", peer.node);
    out.add("signet_peer_lag_entries",
            "Log entries that the peer has not yet reported durable; leader only", gauge, peer.lag, "peer", peer.node);
    out.add("signet_peer_match_index",
            "Highest log index that the peer has reported durable; leader only", gauge, peer.match_index, "peer", peer.node);
    out.add("signet_peer_contact_age_seconds", "Time since the last message from the peer", gauge, peer.contact_age_s, "peer", peer.node);
  }
  if (!status.links)
    return;
  out.add_each("signet_link_refusals_total", "Connections from other nodes that were refused, by reason",
               counter, status.links->refused, "reason");
  for (const auto& link : status.links->peers) {
    out.add("signet_link_up", "1 while the link to the peer is up in both directions", gauge, link.state == "up", "peer", link.node);
    out.add("signet_link_round_trip_seconds",
            "Smoothed round-trip time to the peer", gauge, static_cast<double>(link.round_trip_us) * 1e-6, "peer", link.node);
    out.add("signet_link_sent_bytes_total", "Bytes sent to the peer", counter, link.sent_bytes, "peer", link.node);
    out.add("signet_link_received_bytes_total", "Bytes received from the peer", counter, link.received_bytes, "peer", link.node);
    out.add("signet_link_queued_bytes", "Bytes queued for sending to the peer", gauge, link.queued_bytes, "peer", link.node);
    out.add("signet_link_unprocessed_bytes", "Bytes received from the peer that the replica has not yet processed",
            gauge, link.unprocessed_bytes, "peer", link.node);
    out.add("signet_link_frames_dropped_total", "Frames for the peer that this node dropped", counter, link.dropped, "peer", link.node);
    out.add("signet_link_reconnects_total", "Reconnections of the link to the peer", counter, link.reconnects, "peer", link.node);
  }
}

void add_clients(page& out, const admin::node_status& status) {
  if (const auto& connections = status.connections) {
    out.add("signet_connections_open", "Open client connections", gauge, connections->open);
    out.add("signet_connections_strangers", "Client connections that have not yet authenticated", gauge, connections->strangers);
    out.add("signet_connections_accepted_total", "Client connections accepted", counter, connections->accepted);
    out.add("signet_client_bytes_in_total", "Bytes read from clients", counter, connections->bytes_in);
    out.add("signet_client_bytes_out_total", "Bytes written to clients", counter, connections->bytes_out);
    out.add("signet_client_packets_in_total", "MQTT packets read from clients", counter, connections->packets_in);
    out.add_refusals("malformed", connections->malformed);
    out.add_refusals("output_full", connections->output_full);
    out.add_refusals("gate", connections->gate_refusals);
  }
  if (const auto sessions = values_of(status.services.sessions); sessions.is_present) {
    out.add("signet_sessions_attached", "Client sessions connected to this node", gauge, sessions.attached);
    out.add("signet_sessions_parked", "Disconnected client sessions whose subscriptions are kept", gauge, sessions.parked);
    out.add("signet_sessions_attached_total",
            "Client logins that opened or resumed a session on this node", counter, sessions.attached_total);
    out.add("signet_delivered_messages_total", "Messages sent to clients, including redeliveries after a reconnect",
            counter, sessions.delivered);
    out.add("signet_sessions_takeovers_total",
            "Sessions taken over by a new connection with the same identity and client identifier", counter, sessions.takeovers);
    out.add_refusals("closing_dropped", sessions.closings_dropped);
    out.add_refusals("verifier_full", sessions.verifications_refused);
    out.add_queue("batches", sessions.batches_waiting);
    out.add_queue("unacknowledged", sessions.unacknowledged);
    out.add_queue("closings", sessions.closings_waiting);
    out.add_queue("wake_ups", sessions.waking);
    out.add_queue("verifier", sessions.verifications_waiting);
  }
  if (const auto senders = values_of(status.services.senders); senders.is_present) {
    out.add("signet_senders_running", "Authors that have a running sender actor on this node", gauge, senders.running);
    out.add_each("signet_messages_total", "Messages submitted to this node, by outcome", counter, senders.messages, "outcome");
    out.add_each("signet_batches_refused_total", "Batches refused as a whole on this node, by reason",
                 counter, senders.refused_batches, "reason");
  }
  if (const auto cursors = values_of(status.services.cursors); cursors.is_present) {
    out.add("signet_cursors_written_total", "Inbox cursor updates written to the log", counter, cursors.written);
    out.add_queue("cursors", cursors.pending);
  }
  if (const auto fan_out = values_of(status.services.fan_out); fan_out.is_present)
    out.add("signet_fanout_wakes_total", "Notifications to inbox readers that new messages are available", counter, fan_out.wakes);
}

void add_file_bucket(page& out, const admin::file_bucket_status& bucket) {
  for (const auto* cause : {"unreachable", "refused", "not_owner"})
    out.add("signet_file_bucket_problem", "1 while this node cannot use the bucket for files for this cause", gauge,
            std::uint64_t{bucket.cause == cause}, "cause", cause);
  out.add("signet_file_bucket_files", "Files that are durable in the bucket", gauge, bucket.stored);
  out.add("signet_file_bucket_to_move", "Files that are still to be moved into or out of the bucket", gauge, bucket.to_move);
  out.add("signet_file_bucket_pending_deletions", "Objects that are still to be deleted from the bucket", gauge, bucket.pending_deletions);
  out.add("signet_file_cache_bytes", "Size of this node's cache of the files in the bucket", gauge, bucket.cache_bytes);
}

void add_storage(page& out, const admin::node_status& status) {
  if (const auto& store = status.store) {
    out.add("signet_store_live_bytes", "Bytes of the store that hold live rows, excluding reusable pages", gauge, store->live_bytes);
    out.add("signet_store_full_in_seconds",
            "Estimated time until the store is full, from up to a week of growth; absent while it is not growing", gauge, store->full_in_s);
  }
  if (const auto files = values_of(status.services.files); files.is_present) {
    out.add("signet_files", "File attachments recorded in the log", gauge, files.count);
    out.add("signet_files_bytes", "Total size of the file attachments recorded in the log", gauge, files.size_bytes);
    out.add("signet_files_missing", "File attachments that this node has no copy of", gauge, files.missing);
    add_file_bucket(out, files.bucket.value_or(admin::file_bucket_status{}));
  }
  if (const auto& seals = status.seals) {
    out.add("signet_sealed_size", "Log records covered by the latest tree head", gauge, seals->size);
    out.add("signet_seal_age_seconds", "Time since the latest tree head was signed; an idle cluster signs none", gauge, seals->age_s);
    out.add("signet_seal_lag_seconds", "Age of the oldest log entry that is not yet covered by a tree head", gauge, seals->lag_s);
  }
  if (const auto& backup = status.backup)
    out.add("signet_backup_age_seconds", "Time since the latest backup of this cluster was taken from a running node",
            gauge, backup->age_s);
  out.add_each("signet_pushes_total", "Web Push requests by result", counter, status.pushes, "result");
  out.add("signet_backup_overdue_seconds",
          "On the leader, time since a scheduled backup became due; 0 once it is stored", gauge,
          status.backup_overdue_s);
  out.add("signet_backup_safe_age_seconds",
          "On the leader, age of the newest state that backup.location can restore; 0 if it has the whole log", gauge,
          status.backup_safe_age_s);
  out.add("signet_recovery_record_overdue_seconds", "On the leader, time for which it has been trying to update the recovery record", gauge,
          status.recovery_record_overdue_s);
  out.add("signet_backup_verification_failed", "On the leader, 1 if the newest backup could not be read back", gauge,
          status.backup_verification_failed ? 1 : 0);
  out.add_each("signet_security_events_total", "Security events in the log, by kind", counter, status.security_events, "kind");
  out.add_each("signet_rows", "Rows in the store, by table", gauge, status.rows, "table");
}

void add_bots(page& out, const std::vector<admin::bot_overview>& bots) {
  for (const auto& bot : bots) {
    out.add("signet_bot_turns_total", "Turns that the bot has completed", counter, bot.turns, "bot", bot.name);
    out.add("signet_bot_failures_total", "Failed handler attempts of the bot", counter, bot.failures, "bot", bot.name);
    out.add("signet_bot_dead_letters",
            "Dead letters of the bot that have not been retried or dropped", gauge, bot.dead_letters, "bot", bot.name);
    out.add("signet_bot_failed_invocations_total", "Invocations of the bot that have ended in a failure or a dead letter", counter,
            bot.failed_invocations, "bot", bot.name);
    out.add("signet_bot_paused", "1 while the bot is paused", gauge, bot.paused, "bot", bot.name);
    if (!bot.here || !bot.here->cluster)
      continue;
    for (const auto& each : bot.here->cluster->nodes) {
      const std::vector<ClientMetric::Label> labels{{"bot", bot.name}, {"executor", each.node}};
      out.add("signet_bot_executor_ready", "1 while this node takes turns of the bot", gauge, each.host == "ready", labels);
      out.add("signet_bot_executor_runs_total", "Runs of the bot's program on this node, as counted by the current leader",
              counter, each.runs, labels);
    }
  }
}

void add_process(page& out, const admin::node_status& status) {
  if (const auto& certificate = status.certificate)
    out.add("signet_certificate_left_seconds", "Time until the TLS certificate for clients expires", gauge, certificate->left_s);
  if (const auto& clock = status.clock)
    out.add("signet_clock_ahead_seconds", "How far the system clock is ahead of cluster time; 0 while cluster time follows it",
            gauge, clock->machine_ahead_s);
  if (const auto& process = status.process) {
    out.add("process_resident_memory_bytes", "Resident memory of the process", gauge, process->resident_bytes);
    out.add("process_open_fds", "Open file descriptors", gauge, process->open_fds);
    out.add("process_start_time_seconds", "Start time of the process, in seconds since the Unix epoch", gauge, process->start_time_s);
  }
  for (const auto& child : supervised_services(status))
    out.add("signet_child_restarts_total", "Restarts of a supervised service, by service", counter, child.restarts, "child", child.id);
}
} // namespace

admin::process_status process_picture() {
  static const auto start = std::chrono::duration_cast<std::chrono::seconds>(std::chrono::system_clock::now().time_since_epoch()).count();
  admin::process_status out{.start_time_s = start};
  std::ifstream statm("/proc/self/statm");
  if (std::uint64_t size = 0, resident = 0; statm >> size >> resident)
    out.resident_bytes = resident * static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
  std::error_code failed;
  std::size_t open = 0;
  for (std::filesystem::directory_iterator each("/proc/self/fd", failed), end; !failed && each != end; each.increment(failed))
    ++open;
  if (!failed)
    out.open_fds = open;
  return out;
}

std::string metrics_text(const admin::node_status& status) {
  page out;
  out.add("signet_build_info", "Always 1; the label holds the version of Signet", gauge, 1, "version", status.version);
  out.add("signet_ready",
          "1 while the node serves clients: it knows a leader, is up to date, and has opened its listeners", gauge, status.ready);
  if (status.replica.values.is_present)
    add_replica(out, status.replica.values);
  add_cluster_size(out, status.replica.values.members);
  add_peers(out, status);
  add_clients(out, status);
  add_storage(out, status);
  add_bots(out, status.bots);
  add_process(out, status);
  return out.text();
}

} // namespace signet
