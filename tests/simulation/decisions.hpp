#pragma once
// DECISIONS: everything that is done to a cluster in one run, drawn from the seed before the run begins. A run is a function
// of (seed, decisions): the runner can leave out any of them and run again, and that is how a failing schedule is made
// small. Every decision undoes itself after its time, so that each subset is a sound schedule.

#include "messages/ids.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace signet::simulation {

/// Virtual time, in microseconds since the run began.
using micros = std::uint64_t;
inline constexpr micros ms = 1000;

enum class deed : std::uint8_t {
  client,        ///< a: this client works from `at` on
  equivocator,   ///< a: this client writes two messages under one number now and then
  loss,          ///< x ‰ of all frames
  doubling,      ///< x ‰ of all frames
  reordering,    ///< frames may overtake each other
  delay,         ///< mean x µs on top of the shortest way
  lost_answers,  ///< x ‰ of what clients are answered never reaches them
  drift,         ///< node a: its clocks run y ppm fast (or slow)
  clock_step,    ///< node a: its wall clock jumps by y ms
  crash,         ///< node a: stops between two turns
  crash_in_commit,  ///< node a: stops at its next commit but x: before it (y = 0) or behind it (y = 1)
  disk_error,    ///< node a: its next commit but x fails with EIO
  disk_slow,     ///< node a: every commit takes x µs
  disk_full,     ///< node a: the disk guard sees little room (x = 1) or none
  pause,         ///< node a: does nothing
  isolate,       ///< node a: alone; x = 1 nothing comes in, 2 nothing goes out, 3 both
  partition,     ///< bit mask a: these nodes against the others
  one_way,       ///< frames from node a to node b are lost
  ring,          ///< every node reaches its two neighbours only; a: which order
  bridge,        ///< two halves that have node a in common only
  half_open,     ///< frames from node a to node b are lost, and neither side's link notices
  clog,          ///< frames from node a to node b wait until it is over
  hand_over,     ///< who leads hands over to node a
  lost_disk,     ///< node a: crashes and loses its disk; comes back by way of recovery
  add_member,    ///< node a, which is none: is taken in; x = 1 with a vote
  remove_member, ///< node a: is taken out and switched off; may come again with another disk
  move_house,    ///< every node stops; all of them get new disks, restored from a backup of the one that is furthest
  disk_fills,    ///< node a: its data file may grow by x bytes, and then the disk is at its end
  upgrade,       ///< node a: is started with this release instead of the one before
  downgrade,     ///< node a: the other way round, while another voter has not been upgraded
  phone,         ///< a: this person is there from `at` on, with an MQTT client
};
inline constexpr std::size_t deeds_count = static_cast<std::size_t>(deed::phone) + 1;
std::string_view name(deed what);

/// What came of decisions and is worth a count of its own.
enum class happening : std::uint8_t {
  second_lost_disk,       ///< while another node was not yet what it had been before it lost its own
  lost_disk_while_down,   ///< while another voter was down
  member_added,           ///< and had caught up
  member_removed,
  grown,                  ///< from one voter to three
  restored,               ///< all nodes, from one backup
  log_forgotten,          ///< a core has dropped what is applied
  ran_out_of_room,        ///< a node has filled its disk by itself
  level_raised,           ///< in a cluster that began with the release before
  order_inherited,        ///< a new leader has found one in the log
  session_expired,        ///< apply has refused one for its time, or it was closed for that
  token_expired,          ///< the same of a token
  transfer_made,          ///< the bank has paid its fee and booked its debit
  letter_retried,
  letter_cancelled,       ///< its caller had moved on
  letter_dropped,
  step_retried,           ///< after it had exhausted the default policy
  uncaught_failure_retried,
  saga_booked,
  saga_compensated,
  saga_compensated_for_erasure,
  saga_reported,          ///< it has failed, and only a dead letter has said so
  saga_deleted,           ///< by erasure or retention, so it may be unbalanced
  signal_refused,
  turn_on_leader,         ///< one run of a program, on the node of its runner
  turn_on_other_node,
  placement_changed,      ///< a node has come or gone while hosts were running
  executor_lost,          ///< a host, with its node or link
  executor_checked,       ///< for an overdue turn
  executor_frame_lost,
  stale_result,           ///< of a host that was lost or stopped
  stale_result_in_later_turn, ///< it has arrived during a later run of its actor
  memory_limit_reached,   ///< a runner with a tiny conversations_max has at least so many loaded
  cancelled_by_operator,
  query_answered,
  order_confirmed,
  order_failed,           ///< sold out or unpaid
  order_cancelled,        ///< while it was waiting
  cancelled_before_start, ///< an order
  first_call_won,
  first_sleep_won,
  group_joined,
  group_timed_out,
  question_answered,
  question_timed_out,
  callee_cancelled,       ///< in its sleep
  tell_arrived,           ///< a delayed one, or one behind a cancellation
  timer_recurred,
  requests_joined,
  steps_finished,
  awaited_steps_finished,
  lone_steps_finished,
  turn_continued,          ///< a program has run the turn after a step
  continued_step,          ///< the log has taken such a turn
  invocations_moved,       ///< by one order of the operator
  suspended_at_level_rise, ///< an invocation
  signals_taken,
  step_repeated,
  trailer_bytes,              ///< a record of which contents have gone
  snapshot_advanced,        ///< on one node
  snapshot_installed,        ///< by a blank node
  rows_committed,         ///< from memory to LMDB
  compacted,
};
inline constexpr std::size_t happenings_count = static_cast<std::size_t>(happening::compacted) + 1;
std::string_view name(happening what);

/// As a node: the one that leads in the newest term when it happens; nothing happens if nobody does.
inline constexpr std::uint64_t whoever_leads = 1ULL << 40;

struct decision {
  micros at = 0;
  micros lasts = 0;  ///< 0: to the end of the faults
  deed what{};
  std::uint64_t a = 0, b = 0, x = 0;
  std::int64_t y = 0;
};
using signet::to_string;
std::string to_string(const decision& what);

/// What does not change when decisions are left out.
struct frame_of_run {
  std::uint64_t seed = 0;
  std::size_t nodes = 3;     ///< machines
  std::size_t founders = 3;  ///< the first of them; the others wait. 1: the cluster grows to three voters
  micros faults_end = 0;   ///< when the world heals
  /// Of the core; small numbers make old entries travel, and be lost, one by one.
  std::uint32_t in_flight_entries_max = 64, start_tail_entries = 128;
  std::size_t window_bytes_max = 12U << 20;
  /// Above it the log is shipped in ranges.
  std::uint64_t ship_above_entries = 4'096;
  /// How often a core forgets what is applied, and how much it keeps of it.
  std::uint64_t snapshot_every_entries = 4'096;
  std::uint32_t trailing_entries = 1U << 20;
  std::uint32_t election_timeout_ms = 300, heartbeat_ms = 50;
  std::uint32_t session_s = 43'200;  ///< then the proof of an MQTT session has run out
  bool pre_vote = true;
  bool begins_older = false;  ///< the founders run the release before
  /// Nodes that stay down when the world heals, as far as the others can do without them.
  std::vector<std::size_t> left_behind;
};

struct schedule {
  frame_of_run frame;
  std::vector<decision> decisions;
};

/// Swarm testing: each class of faults is left out of a third of all seeds.
schedule draw(std::uint64_t seed);

} // namespace signet::simulation
