#pragma once
// What each service of a node reports about itself. node_status.hpp combines these parts.

#include "messages/util/histogram.hpp"
#include "messages/util/json_struct.hpp"

namespace signet::admin {

/// Counters by the name of what they count.
using counters = std::map<std::string, std::uint64_t>;

struct histogram_status {
  std::vector<double> bounds{};
  std::vector<std::uint64_t> counts{};
  double sum{};
  SIGNET_JSON_FIELDS(bounds, counts, sum)
};

template <std::size_t N>
histogram_status status_of(const histogram<N>& from) {
  return {{from.bounds.begin(), from.bounds.end()}, {from.counts.begin(), from.counts.end()}, from.sum};
}

struct replica_member {
  std::string node{};
  std::uint64_t id{};
  std::string role{};
  bool voter{}, self{}, leader{}, linked{}, alive{};
  std::string room{}; ///< free space: "fine", "low" or "full"
  std::optional<std::uint64_t> reads_level{};
  std::optional<std::uint64_t> match_index{}, lag{}; ///< only on the leader
  std::optional<double> contact_age_s{};
  SIGNET_JSON_FIELDS(node, id, role, voter, self, leader, linked, alive, room, reads_level, match_index, lag,
                     contact_age_s)
};

/// A node that delays the next snapshot.
struct snapshot_blocker {
  std::string node{}, why{};
  SIGNET_JSON_FIELDS(node, why)
};

struct replica_status {
  std::string cluster{}, node{};
  std::uint64_t server{};
  std::string role{}, leader{};
  bool leads_surely{};
  std::vector<replica_member> members{};
  std::uint64_t members_index{}, level{}, beginning_index{};
  std::vector<snapshot_blocker> beginning_waits_for{};
  std::vector<std::string> waiting_to_join{};
  std::uint64_t frames_in{}, frames_out{}, frames_unsent{};
  std::uint64_t term{}, last_index{}, committed_index{}, applied_index{};
  std::string state_hash{};
  std::uint64_t in_flight_entries{}, in_flight_bytes{};
  bool disk_low{}, map_low{};
  std::string room{};
  std::uint64_t disk_free_bytes{}, map_bytes{}, map_used_bytes{};
  histogram_status commit_seconds{}, sync_seconds{}, turn_entries{};
  std::uint64_t turns{}, answers{}, refused{};
  SIGNET_JSON_FIELDS(cluster, node, server, role, leader, leads_surely, members, members_index, level, beginning_index,
                     beginning_waits_for, waiting_to_join, frames_in, frames_out, frames_unsent, term, last_index,
                     committed_index, applied_index, state_hash, in_flight_entries, in_flight_bytes, disk_low, map_low,
                     room, disk_free_bytes, map_bytes, map_used_bytes, commit_seconds, sync_seconds, turn_entries,
                     turns, answers, refused)
};

struct fan_out_status {
  std::uint64_t cursor{}, applied{}, followed{}, wakes{};
  SIGNET_JSON_FIELDS(cursor, applied, followed, wakes)
};

struct cursors_status {
  std::uint64_t pending{}, written{}, entries{};
  SIGNET_JSON_FIELDS(pending, written, entries)
};

struct senders_status {
  std::uint64_t running{}, failures{};
  counters messages{}, refused_batches{};
  SIGNET_JSON_FIELDS(running, failures, messages, refused_batches)
};

struct sessions_status {
  std::uint64_t attached{}, inbox_readers{}, parked{}, idle{}, waking{}, closings_waiting{}, closings_dropped{};
  std::uint64_t attached_total{}, takeovers{}, batches_waiting{}, delivered{}, unacknowledged{};
  bool stale{};
  std::optional<std::uint64_t> connections{}, unauthenticated{}, verifications_waiting{}, verifications_refused{};
  SIGNET_JSON_FIELDS(attached, inbox_readers, parked, idle, waking, closings_waiting, closings_dropped, attached_total,
                     takeovers, batches_waiting, delivered, unacknowledged, stale, connections, unauthenticated,
                     verifications_waiting, verifications_refused)
};

struct file_bucket_status {
  std::string location{}, mode{}; ///< the mode is "bucket", or "local" while files move back
  std::uint64_t stored{}, to_move{}, pending_deletions{}, cache_bytes{};
  bool object_lock{};
  std::string cause{}, problem{}; ///< why uploads are refused; the cause is "unreachable", "refused" or "not_owner"
  std::string deletion_problem{};
  SIGNET_JSON_FIELDS(location, mode, stored, to_move, pending_deletions, cache_bytes, object_lock, cause, problem,
                     deletion_problem)
};

struct files_status {
  std::uint64_t count{}, size_bytes{}, missing{};
  bool full{};
  std::uint64_t scrubs{};
  std::optional<file_bucket_status> bucket{};
  std::optional<std::string> ignored_location{}; ///< files.location, if the log says otherwise
  SIGNET_JSON_FIELDS(count, size_bytes, missing, full, scrubs, bucket, ignored_location)
};

struct link_status {
  std::string node{}, endpoint{}, state{};
  std::uint64_t round_trip_us{}, received_bytes{}, sent_bytes{}, frames_in{}, frames_out{};
  std::uint64_t queued_bytes{}, unprocessed_bytes{}, dropped{}, reconnects{};
  std::string last_error{};
  SIGNET_JSON_FIELDS(node, endpoint, state, round_trip_us, received_bytes, sent_bytes, frames_in, frames_out,
                     queued_bytes, unprocessed_bytes, dropped, reconnects, last_error)
};

struct links_status {
  std::string listening{};
  std::vector<link_status> peers{};
  counters refused{};
  SIGNET_JSON_FIELDS(listening, peers, refused)
};

/// A repair of the store. The file DATA/healed holds a list of these.
struct store_repair {
  std::uint64_t time_ms{};
  std::string damage{}, healed{}, from{}, set_aside{};
  SIGNET_JSON_FIELDS(time_ms, damage, healed, from, set_aside)
};

} // namespace signet::admin
