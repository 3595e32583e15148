#pragma once
// Decides where a turn runs, for how long, and which turn has failed when a process is lost.
//
// Each available node has a main host, a process that runs the turns of many conversations: placed_hosts.cpp. If it
// ends or hangs, those conversations move to the isolation host. That runs one turn at a time with limited CPU, so the
// faulty one is identified while the others continue. A conversation stays isolated until one of its turns succeeds. A
// turn that is pinned to an earlier release runs in a host of that release, which is started when it is needed.
//
// Fencing: a result counts only if its host still exists here and holds a run with that id. Ids of runs are never
// reused, and those of hosts on other nodes are random, so no other runner has used them either.

#include "actors/bots/dispatch/turn_limits.hpp"
#include "actors/bots/dispatch/turn_requests.hpp"

#include <unordered_set>

namespace signet {

class bot_hosts {
public:
  bot_hosts(scheduler_context& context, conversation_queue& queue) : context_{context}, queue_{queue} {}

  /// Starts and stops hosts, and ends what is overdue.
  void step();
  steady_ms next_step() const;
  /// Of those that are ready, as many as the hosts take.
  void begin_turns();
  /// The running turns that are expected to end at once.
  std::size_t count_quick_turns() const;

  void on(bot_host_ready&& event);
  void on(bot_host_ended&& event);
  void on(bot_host_starved&& event);
  void on(bot_host_overdrawn&& event);
  void on(bot_turn_ended&& event);
  void on(bot_range_read&& event);
  void on(bot_checkpoint_asked&& event);
  void on(bot_nodes&& event);
  void on(bot_host_lost&& event);
  void on(bot_host_checked&& event);
  void on(bot_drains&&) { is_draining_ = true; }
  void on(bot_fetched&& event) { requests_.on(std::move(event)); }
  void stop_all();
  /// Forgets the failures of the previous release.
  void forgive();
  /// An operator may have moved turns that wait for the host of an earlier release.
  void choose_releases_again();
  void show(bot_picture& out) const;

private:
  struct open_run {
    permalink user;
    turn_in_progress begun;
    steady_ms since{};
    steady_ms deadline{};
    steady_ms deadline_max{}; ///< limits the extensions for a process that gets no CPU time
    bool in_full = true;      ///< it has all the time that the program declares
    std::uint64_t starved_ms = 0;
    std::uint64_t excused_ms = 0;  ///< were added to the deadline because its node or link was slow
    std::uint64_t expected_ms = 0; ///< by its kind
    bool is_queued = false;        ///< behind as many turns as the program runs at once
  };
  struct host {
    log_index release{};
    bots::program_manifest program{};
    std::string node{}; ///< empty: this one
    bool is_isolated = false, is_pinned = false, ready = false;
    std::map<std::uint64_t, open_run> turns{};
    steady_ms idle_since{};          ///< when the last turn ended
    std::uint64_t expected_ms = 0;   ///< of all its turns
    std::uint64_t transit_ms = 0;    ///< of the last one
    steady_ms checked_until = never; ///< never: no check is open
  };
  struct node {
    std::uint64_t hash = 0;
    bool is_available = true;
    std::uint64_t main = 0;     ///< 0: none
    std::uint64_t failures = 0; ///< of hosts in a row, without a turn at work
    steady_ms start_at{};
    std::string failure{};
    std::uint64_t runs = 0;
  };
  struct ready_host {
    std::uint64_t node_hash = 0, id = 0;
    const host* state = nullptr;
  };
  struct pinned_turns {
    std::deque<turn_in_progress> waiting;
    std::uint64_t host = 0;     ///< 0: none runs
    std::uint64_t failures = 0; ///< of its start, in a row
    steady_ms start_at{};
  };

  void preempt_isolated_turn();
  void end_overdue_turns();
  void stop_host(std::uint64_t id);
  void end_overdue_host(std::uint64_t id);
  std::uint64_t start_host(log_index release, bool is_isolated, const std::string& node);
  enum class fault : std::uint8_t { none, unknown, overdue, of_the_program, of_the_node };
  void lose_host(std::uint64_t id, const std::string& why, fault whose);
  void delay_next_host(const host& lost, const std::string& why, fault whose);
  void begin_isolated_turns();
  void begin_if_due(std::uint64_t host, const permalink& user, bool is_isolated);
  void resume(std::uint64_t host, turn_in_progress what);
  void run(std::uint64_t host, turn_in_progress what, loaded_conversation& where);
  bool has_isolated_turns() const { return !queue_.ready_isolated().empty() || !queue_.unfinished(true).empty(); }
  bool is_at_work(const permalink& user) const;
  bool has_reduced_limits(std::uint64_t host) const;
  std::uint64_t time_of_a_turn(std::uint64_t host) const;

  // placed_hosts.cpp
  void begin_placed_turns();
  void resume_placed_turns();
  bool takes_more(const host& where) const;
  const ready_host& home_of(const permalink& user) const;
  std::uint64_t host_with_free_slot() const;
  std::uint64_t prefer_cached_host(std::uint64_t chosen, const turn_in_progress& what) const;
  bool is_ready(std::uint64_t host) const;
  const std::string& node_for_extra_hosts() const;
  bool is_retired(const host& what) const { return !nodes_.at(what.node).is_available; }
  void check(std::uint64_t id, host& where, std::uint64_t turn);
  void note_use_of_files(const host& where, const permalink& user, bots::turn_result& result);
  std::uint64_t expected_ms(const loaded_conversation& where) const;
  void measure(const loaded_conversation& where, std::uint64_t took_ms);
  void mistake_for_current(bot_turn_ended& event);
  void show_nodes(bot_picture& out) const;

  // turn_runs.cpp
  void begin_turn(std::uint64_t host, const permalink& user, loaded_conversation& where);
  void start_attempt(std::uint64_t host, turn_in_progress what, loaded_conversation& where);
  void dispatch(std::uint64_t host, turn_in_progress what, loaded_conversation& where);
  void conclude(std::uint64_t host, turn_in_progress what, bots::turn_result result);
  std::optional<std::string> continue_turn(std::uint64_t host, turn_in_progress& what, bots::turn_result& result);

  // checkpoint_waits.cpp
  void answer_checkpoints();
  void restart_timeout(std::uint64_t host, std::uint64_t run);

  // pinned_hosts.cpp
  void run_pinned_turns();
  steady_ms next_pinned_step() const;
  void lose_pinned_host(std::uint64_t id, bool has_run);

  scheduler_context& context_;
  conversation_queue& queue_;
  std::map<std::uint64_t, host> hosts_;
  std::vector<answer_bot_checkpoint> checkpoint_waits_; // the answers that runs are waiting for, oldest first
  turn_requests requests_{context_, queue_};
  std::map<std::pair<log_index, bool>, pinned_turns> pinned_; // by release, and whether they are isolated
  std::map<std::string, node> nodes_{{"", {}}};               // by name; empty: this one
  std::vector<ready_host> ready_hosts_;                       // the main ones, during begin_turns()
  std::unordered_set<permalink, id_hash> use_files_;          // their turns continue on this node
  std::map<std::string, std::uint64_t, std::less<>> turn_ms_; // by kind
  std::map<std::uint64_t, permalink> lost_runs_;              // only for the planted bug STALE_EXECUTOR
  std::uint64_t isolation_host_ = 0;                          // 0: none
  std::uint64_t last_host_ = 0;
  bool is_draining_ = false;
  bool has_given_up_turns_ = false; // during begin_turns(), which then has to start their dead-letter handlers
  turn_limits limits_{context_};
  steady_ms start_isolation_host_at_{};
};

} // namespace signet
