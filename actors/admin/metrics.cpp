#include "actors/admin/metrics.hpp"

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
    if (!from.value || (label && !may_be_a_label(label_value)))
      return;
    ClientMetric one;
    if (label)
      one.label.push_back({label, label_value});
    (type == counter ? one.counter.value : one.gauge.value) = *from.value;
    family(name, help, type).metric.push_back(std::move(one));
  }
  void add_each(const char* name, const char* help, MetricType type, const admin::counters& values, const char* label) {
    for (const auto& [key, value] : values)
      add(name, help, type, value, label, key);
  }
  void add_refusals(const char* kind, sample count) { add("signet_refusals_total", "What was refused, by kind", counter, count, "kind", kind); }
  void add_queue(const char* queue, sample length) { add("signet_queue_length", "Entries that wait, by queue", gauge, length, "queue", queue); }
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
  for (const char* role : {"follower", "candidate", "leader", "joining"})
    out.add("signet_raft_role", "1 for the role that this node has", gauge, replica.role == role, "role", role);
  out.add("signet_raft_term", "Current term", gauge, replica.term);
  out.add("signet_raft_leads_surely", "1 while this node leads and has committed an entry of its term", gauge, replica.leads_surely);
  out.add("signet_log_last_index", "End of the log on this node", gauge, replica.last_index);
  out.add("signet_log_committed_index", "Everything up to here is on a majority, as this node knows it", gauge, replica.committed_index);
  out.add("signet_log_applied_index", "Everything up to here is visible on this node", gauge, replica.applied_index);
  out.add("signet_in_flight_entries", "Proposals taken and not yet answered", gauge, replica.in_flight_entries);
  out.add("signet_in_flight_bytes", "Bytes of proposals taken and not yet answered", gauge, replica.in_flight_bytes);
  out.add("signet_replica_turns_total", "Turns of the replica's loop", counter, replica.turns);
  out.add("signet_proposals_answered_total", "Proposals answered", counter, replica.answers);
  out.add("signet_disk_low", "1 while new messages are refused for want of space", gauge, replica.disk_low);
  out.add("signet_disk_free_bytes", "Free space where the store lies", gauge, replica.disk_free_bytes);
  out.add("signet_map_bytes", "Upper bound of the store's size", gauge, replica.map_bytes);
  out.add("signet_map_used_bytes", "How much of it is used", gauge, replica.map_used_bytes);
  out.add("signet_log_beginning_index", "Where verify and new nodes begin; it moves every week while old records go",
          gauge, replica.beginning_index);
  out.add_refusals("proposal", replica.refused);
  out.add_histogram("signet_commit_seconds", "From a proposal to its answer: durable on a majority and applied", replica.commit_seconds);
  out.add_histogram("signet_sync_seconds", "One commit of the store: write and fsync", replica.sync_seconds);
  out.add_histogram("signet_turn_entries", "Proposals answered by one turn", replica.turn_entries);
}

void add_cluster_size(page& out, const std::vector<admin::replica_member>& members) {
  if (members.empty())
    return;
  const auto voters = std::ranges::count_if(members, [](const auto& each) { return each.voter; });
  const auto voters_alive = std::ranges::count_if(members, [](const auto& each) { return each.voter && each.alive; });
  out.add("signet_cluster_members", "Members of the newest configuration", gauge, members.size());
  out.add("signet_cluster_voters", "Those of them that vote", gauge, voters);
  out.add("signet_cluster_voters_alive", "Those of the voters that are alive, as this node sees it; writes need more than half",
          gauge, voters_alive);
}

void add_peers(page& out, const admin::node_status& status) {
  for (const auto& peer : status.cluster_members) {
    out.add("signet_peer_linked", "1 while this node can send to the peer", gauge, peer.linked, "peer", peer.node);
    out.add("signet_peer_voter", "1 if the peer votes", gauge, peer.voter, "peer", peer.node);
    out.add("signet_peer_lag_entries", "Entries the peer has not yet reported durable; on the leader", gauge, peer.lag, "peer", peer.node);
    out.add("signet_peer_match_index", "End of what the peer reported durable; on the leader", gauge, peer.match_index, "peer", peer.node);
    out.add("signet_peer_contact_age_seconds", "Since something came in from the peer", gauge, peer.contact_age_s, "peer", peer.node);
  }
  if (!status.links)
    return;
  out.add_each("signet_link_refusals_total", "Connections of nodes that were refused, by reason", counter, status.links->refused, "reason");
  for (const auto& link : status.links->peers) {
    out.add("signet_link_up", "1 while the link stands in both directions", gauge, link.state == "up", "peer", link.node);
    out.add("signet_link_round_trip_seconds", "Smoothed", gauge, static_cast<double>(link.round_trip_us) * 1e-6, "peer", link.node);
    out.add("signet_link_sent_bytes_total", "Bytes sent to the peer", counter, link.sent_bytes, "peer", link.node);
    out.add("signet_link_received_bytes_total", "Bytes received from the peer", counter, link.received_bytes, "peer", link.node);
    out.add("signet_link_queued_bytes", "Bytes that wait to be sent to the peer", gauge, link.queued_bytes, "peer", link.node);
    out.add("signet_link_unprocessed_bytes", "Bytes of the peer that wait for the replica",
            gauge, link.unprocessed_bytes, "peer", link.node);
    out.add("signet_link_frames_dropped_total", "Frames to the peer that were lost here", counter, link.dropped, "peer", link.node);
    out.add("signet_link_reconnects_total", "How often the link came up again", counter, link.reconnects, "peer", link.node);
  }
}

void add_clients(page& out, const admin::node_status& status) {
  if (const auto& connections = status.connections) {
    out.add("signet_connections_open", "Open connections", gauge, connections->open);
    out.add("signet_connections_strangers", "Connections that have not authenticated", gauge, connections->strangers);
    out.add("signet_connections_accepted_total", "Connections accepted", counter, connections->accepted);
    out.add("signet_client_bytes_in_total", "Bytes read from clients", counter, connections->bytes_in);
    out.add("signet_client_bytes_out_total", "Bytes written to clients", counter, connections->bytes_out);
    out.add("signet_client_packets_in_total", "MQTT packets read", counter, connections->packets_in);
    out.add_refusals("malformed", connections->malformed);
    out.add_refusals("output_full", connections->output_full);
    out.add_refusals("gate", connections->gate_refusals);
  }
  if (const auto sessions = values_of(status.services.sessions); sessions.is_present) {
    out.add("signet_sessions_attached", "Clients attached to this node", gauge, sessions.attached);
    out.add("signet_sessions_parked", "Detached clients whose subscriptions are kept", gauge, sessions.parked);
    out.add("signet_sessions_attached_total", "Attachments", counter, sessions.attached_total);
    out.add("signet_delivered_messages_total", "Messages that left for clients, again after a reconnect included",
            counter, sessions.delivered);
    out.add("signet_sessions_takeovers_total", "Client ids taken over by the same identity", counter, sessions.takeovers);
    out.add_refusals("closing_dropped", sessions.closings_dropped);
    out.add_refusals("verifier_full", sessions.verifications_refused);
    out.add_queue("batches", sessions.batches_waiting);
    out.add_queue("unacknowledged", sessions.unacknowledged);
    out.add_queue("closings", sessions.closings_waiting);
    out.add_queue("wake_ups", sessions.waking);
    out.add_queue("verifier", sessions.verifications_waiting);
  }
  if (const auto senders = values_of(status.services.senders); senders.is_present) {
    out.add("signet_senders_running", "Authors with an actor", gauge, senders.running);
    out.add_each("signet_messages_total", "Messages handed in on this node, by outcome", counter, senders.messages, "outcome");
    out.add_each("signet_batches_refused_total", "Batches refused as a whole on this node, by reason",
                 counter, senders.refused_batches, "reason");
  }
  if (const auto cursors = values_of(status.services.cursors); cursors.is_present) {
    out.add("signet_cursors_written_total", "Cursor advances written", counter, cursors.written);
    out.add_queue("cursors", cursors.pending);
  }
  if (const auto fan_out = values_of(status.services.fan_out); fan_out.is_present)
    out.add("signet_fanout_wakes_total", "Wake-ups of readers", counter, fan_out.wakes);
}

void add_storage(page& out, const admin::node_status& status) {
  if (const auto& store = status.store) {
    out.add("signet_store_live_bytes", "How much of that holds rows; the rest is used again", gauge, store->live_bytes);
    out.add("signet_store_full_in_seconds", "At the pace of up to a week; absent while it does not grow", gauge, store->full_in_s);
  }
  if (const auto files = values_of(status.services.files); files.is_present) {
    out.add("signet_files", "Files that the log knows", gauge, files.count);
    out.add("signet_files_bytes", "Their sizes together", gauge, files.size_bytes);
    out.add("signet_files_missing", "Stored files that this node does not have", gauge, files.missing);
  }
  if (const auto& seals = status.seals) {
    out.add("signet_sealed_size", "Log records that the newest tree head covers", gauge, seals->size);
    out.add("signet_seal_age_seconds", "Since the newest tree head was signed; an idle cluster signs none", gauge, seals->age_s);
    out.add("signet_seal_lag_seconds", "How long the oldest entry waits that no tree head covers", gauge, seals->lag_s);
  }
  if (const auto& backup = status.backup)
    out.add("signet_backup_age_seconds", "Since the newest backup of this cluster was taken from a running node", gauge, backup->age_s);
  out.add_each("signet_security_events_total", "Security events in the log, by kind", counter, status.security_events, "kind");
  out.add_each("signet_rows", "Rows of the store, by table", gauge, status.rows, "table");
}

void add_bots(page& out, const std::vector<admin::bot_overview>& bots) {
  for (const auto& bot : bots) {
    out.add("signet_bot_turns_total", "Turns that are done", counter, bot.turns, "bot", bot.name);
    out.add("signet_bot_failures_total", "Attempts of its handlers that failed", counter, bot.failures, "bot", bot.name);
    out.add("signet_bot_dead_letters", "What it gave up and nobody has looked after", gauge, bot.dead_letters, "bot", bot.name);
    out.add("signet_bot_paused", "1 while the operator has paused it", gauge, bot.paused, "bot", bot.name);
  }
}

void add_process(page& out, const admin::node_status& status) {
  if (const auto& certificate = status.certificate)
    out.add("signet_certificate_left_seconds", "Until the certificate ends that clients are shown", gauge, certificate->left_s);
  if (const auto& clock = status.clock)
    out.add("signet_clock_ahead_seconds", "Of the machine's clock before the time by which the node goes; 0: it goes by that clock",
            gauge, clock->machine_ahead_s);
  if (const auto& process = status.process) {
    out.add("process_resident_memory_bytes", "Memory of the process", gauge, process->resident_bytes);
    out.add("process_open_fds", "Open file descriptors", gauge, process->open_fds);
    out.add("process_start_time_seconds", "When the process started, since 1970", gauge, process->start_time_s);
  }
  if (status.tree)
    for (const auto& child : status.tree->children)
      out.add("signet_child_restarts_total", "Restarts of a child of the top supervisor", counter, child.restarts, "child", child.id);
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
  out.add("signet_build_info", "1, with the version of this program", gauge, 1, "version", status.version);
  out.add("signet_ready", "1 while clients are served: a leader is known, the state is fresh, listeners stand", gauge, status.ready);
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
