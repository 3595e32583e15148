#pragma once
// What the parts of a bot's core share.

#include "actors/bots/scheduler/bot_ports.hpp"
#include "actors/supervision/backoff.hpp"

namespace signet {

struct bot_rules {
  supervision::backoff_rule retry{std::chrono::milliseconds{200}, std::chrono::milliseconds{60'000},
                                  std::chrono::milliseconds{200}};
  supervision::backoff_rule in_doubt{std::chrono::milliseconds{50}, std::chrono::milliseconds{5'000},
                                     std::chrono::milliseconds{20}};
  supervision::backoff_rule host_start{std::chrono::milliseconds{100}, std::chrono::milliseconds{60'000},
                                       std::chrono::milliseconds{20}};
  std::size_t conversations_max = 20'000;      ///< of one kind in memory; the others wait in the store
  std::size_t tasks_read = 64;                 ///< of one conversation at once
  std::size_t unwritten_max = 1'024;           ///< no turn starts while so many have ended and are not durable
  std::size_t unwritten_bytes_max = 8U << 20;  ///< the same for their size
  std::uint64_t extra_host_idle_ms = 10'000;   ///< then the isolation host, or that of an earlier release, is stopped
  std::uint64_t extra_host_restart_ms = 1'000; ///< between the loss of such a host and the next one
  std::uint64_t wary_ms = 60'000;              ///< how long the reduced limits of turn_limits last
  std::uint64_t wary_part = 10;                ///< the timeout is then divided by at most this
  std::uint64_t wary_cpu_ms = 5;               ///< the least CPU time that a turn then gets
  std::uint64_t wary_rest_ms = 100;            ///< the delay before a lost main host is then replaced
  std::uint64_t changes_told = 16;         ///< a bot that is behind by more changes of presence gets only the newest
  std::uint64_t restless_turns = 1'000;    ///< in a row that cause the next one; then a loop is reported
  std::uint64_t check_ms = 2'000;          ///< for the answer to check_bot_host
  std::uint64_t look_ahead_ms = 10;        ///< of expected work that a host may hold for each turn that it runs at once
  std::uint64_t unmeasured_turn_ms = 10;   ///< is expected of a kind until one of its turns has succeeded
  std::uint64_t step_outcome_delay_ms = 4; ///< see unwritten_turns::write_at
  std::uint64_t continuation_ms = 50;      ///< for the turn that a program runs after a step; then only the step counts
  std::uint64_t quick_turn_delay_ms = 2;   ///< likewise; a turn is quick if its kind takes at most this long
  std::uint64_t backlog_delay_ms = 20;     ///< likewise
  std::size_t backlog_min = 16;            ///< likewise
  std::uint64_t step_stop_ms = 5'000;      ///< for a step to stop; then its process is replaced
  std::uint64_t step_retry_ms = 43'200'000;  ///< the default policy of a step, from its first failure
  std::uint64_t step_host_idle_ms = 120'000; ///< longer than the backoff of a step
  std::size_t step_hosts_max = 8;            ///< of one release, without those for steps that may have ended a process
};
/// Of one entry.
inline constexpr std::size_t bot_entry_bytes_full = 900 * 1024;
/// Of one turn: everything it brings about. Two of them may not fit one entry; one always does.
inline constexpr std::size_t bot_turn_bytes_max = 800 * 1024;

/// For status and tests.
struct bot_picture {
  std::string_view phase;
  std::uint64_t epoch = 0, term = 0;
  log_index release{};
  std::size_t conversations = 0; ///< in memory
  std::size_t running = 0, unwritten = 0, backing_off = 0;
  std::string_view host;     ///< none, starting, ready
  std::uint64_t host_id = 0; ///< of this node's main host; 0: none
  std::uint64_t turns = 0, messages = 0, calls = 0, failures = 0, dead_letters = 0, in_doubt = 0,
                hosts_lost = 0;               ///< since it started
  std::string last_failure;                   ///< may hold what the program says, and with it what users wrote
  std::string last_cause;                     ///< the same in words of this node alone
  bool process_failed = false;                ///< the last failure was one of the current release's process
  std::map<std::string, std::size_t> outages; ///< outside call → conversations that wait for it
  std::string restless;                       ///< a conversation that keeps itself busy; empty: none
  bool is_idle = true;                        ///< every turn that has begun is durable
  struct node {
    std::string name; ///< empty: this one
    std::string_view host;
    std::size_t running = 0;
    std::uint64_t runs = 0; ///< of the program, since the runner started
    std::string failure;    ///< why it has no ready host
  };
  std::vector<node> nodes;
};

struct scheduler_context {
  bot_reads& reads;
  random_source& random;
  bot_rules rules;
  bot_standing standing{};
  std::uint64_t changes = 0; ///< counts deployments and orders of the operator, which include new settings
  bot_picture counts{};
  moment now{};                    ///< of this step
  std::vector<bot_order> orders{}; ///< of this step

  bots::program_manifest program_of(log_index release) {
    return release == standing.row.release ? standing.program : reads.program_of(release).value_or(standing.program);
  }
  void record_failure(log_index release, const std::string& why) {
    counts.last_failure = counts.last_cause = why;
    counts.process_failed = true;
    if (release != standing.row.release)
      record_other_cause("an earlier release failed");
  }
  void record_other_cause(std::string cause) {
    counts.last_cause = std::move(cause);
    counts.process_failed = false;
  }
  /// When to try again what has failed so often.
  steady_ms after(const supervision::backoff_rule& rule, std::uint64_t failures) {
    return now.steady + static_cast<std::uint64_t>(supervision::backoff_delay(rule, failures, random).count());
  }
};

} // namespace signet
