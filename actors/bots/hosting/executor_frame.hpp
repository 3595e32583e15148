#pragma once
// What the runners of one bot on two nodes say to each other.
//
//   frame    kind u8 ‖ to_executor u8 ‖ session u64 ‖ number u64 ‖ length u8 ‖ name of the bot ‖ chunk
//   message  kind u8 ‖ host u64 ‖ id u64 ‖ value u64 ‖ text
//
// A message is the chunks of some frames `part` and one frame `last`.

#include "messages/bytes.hpp"

#include <optional>
#include <string>

namespace signet {

struct executor_frame {
  enum class kind : std::uint8_t {
    open, ///< leader to executor, until it answers; `number` is the leader's term
    part, ///< `number` counts these and the next kind from 0, in each direction
    last,
    reset, ///< the sender has no such session
  };
  kind what{};
  bool to_executor = false;
  std::uint64_t session = 0, number = 0;
  std::string bot{};
  bytes chunk{};
  bool operator==(const executor_frame&) const = default;

  static constexpr std::size_t chunk_bytes_max = 64 * 1024;
  bytes encode() const;
  static std::optional<executor_frame> decode(bytes_view raw);
};

struct executor_message {
  enum class kind : std::uint8_t {
    // leader to executor
    status,   ///< text: admin::cluster_runner_status, or empty if it is unchanged. It is the leader's heartbeat
    log_line, ///< host: names the leader's log; id: the line's number; value: its time; text: node, '\n', line
    start,    ///< id: the release; value: 1 for a host of suspects
    stop,
    run,   ///< value: run_bot_turn::cpu_ms_max; text: the request
    check, ///< id: the run
    // executor to leader
    alive, ///< id: see hash_of_variables; value: 1 while it drains. It is the executor's heartbeat
    ready,
    ended,   ///< value: bot_host_ended::has_begun; text: why
    lost,    ///< text: why
    result,  ///< id: the run; value: CPU time << 32 | time on this node, in ms; text: the result
    starved, ///< value: ms; id: 1 for bot_host_starved::is_starting
    overdrawn,
    checked, ///< id: the run; value: 1 + bot_host_checked::held_ms, or 0
    said,    ///< text: a line of the program's log
    // checkpoints
    checkpoint,        ///< to the leader; text: the program's line
    checkpoint_answer, ///< to the executor; id: the run; value: 1 if the results are durable
  };
  kind what{};
  std::uint64_t host = 0, id = 0, value = 0;
  std::string text{};
  bool operator==(const executor_message&) const = default;

  bytes encode() const;
  static std::optional<executor_message> decode(bytes_view raw);
};

} // namespace signet
