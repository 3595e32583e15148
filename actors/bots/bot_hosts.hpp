#pragma once
// BOT HOSTS: where a turn runs, for how long, and who is to blame when a process is lost.
//
// Each available node has a main host (a process) with many conversations at work: placed_hosts.cpp. If it dies or
// hangs, whatever it had at work is suspected; suspects go to one more host, the ward, one at a time, so the one at
// fault is found out and the others go on. A conversation stays in the ward until a turn of it succeeds. A core that is
// always busy is felt by everybody on the machine, so poison after poison must not keep one busy. The ward's process
// wears a brake (cpu_brake). And for a while after a turn that took too long or its process with it, the main host
// allows each turn only a part of its time, and little more of a core than others have used; who needs more begins anew
// in the ward, with all of it and without blame. A turn that is pinned to an earlier release runs in a host of that
// release, which is started when it is needed.
//
// Fencing: a result counts only if its host still exists here and holds a run with that id. Ids of runs are never
// reused, and those of hosts on other nodes are random, so no other runner has used them either.

#include "actors/bots/turn_requests.hpp"

#include <unordered_set>

namespace signet {

class bot_hosts {
public:
  bot_hosts(bot_scene& scene, conversation_queue& queue) : scene_{scene}, queue_{queue} {}

  /// Starts and stops hosts, and ends what is overdue.
  void step();
  steady_ms next_step() const;
  /// Of those that are ready, as many as the hosts take.
  void begin_turns();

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
  /// How the release before has failed says nothing of a new one.
  void forgive();
  /// An operator may have moved turns that wait for the host of an earlier release.
  void choose_releases_again();
  void show(bot_picture& out) const;

private:
  using conversation = conversation_queue::conversation;
  struct turn_at_work {
    permalink user;
    turn_so_far begun;
    steady_ms since{};
    steady_ms deadline{};
    steady_ms deadline_max{}; ///< also for a process that starves, as one does whose own threads are too many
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
    bool suspects = false, is_pinned = false, ready = false;
    std::map<std::uint64_t, turn_at_work> turns{};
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
    std::deque<turn_so_far> waiting;
    std::uint64_t host = 0;     ///< 0: none runs
    std::uint64_t failures = 0; ///< of its start, in a row
    steady_ms start_at{};
  };

  void make_way_in_ward();
  void end_overdue_turns();
  void end_overdue_host(std::uint64_t id);
  std::uint64_t start_host(log_index release, bool suspects, const std::string& node);
  enum class fault : std::uint8_t { none, unknown, overdue, of_the_program, of_the_node };
  void lose_host(std::uint64_t id, const std::string& why, fault whose);
  void delay_next_host(const host& lost, const std::string& why, fault whose);
  void begin_isolated_turns();
  void begin_if_due(std::uint64_t host, const permalink& user, bool suspects);
  void resume(std::uint64_t host, turn_so_far what);
  void run(std::uint64_t host, turn_so_far what, conversation& where);
  bool has_suspects() const { return !queue_.ready_suspects().empty() || !queue_.unfinished(true).empty(); }
  bool is_at_work(const permalink& user) const;
  bool is_wary(std::uint64_t host) const;
  std::uint64_t time_of_a_turn(std::uint64_t host) const;

  // placed_hosts.cpp
  void begin_placed_turns();
  void resume_placed_turns();
  bool takes_more(const host& where) const;
  const ready_host& home_of(const permalink& user) const;
  std::uint64_t host_with_free_slot() const;
  bool is_ready(std::uint64_t host) const;
  const std::string& node_for_extra_hosts() const;
  bool is_retired(const host& what) const { return !nodes_.at(what.node).is_available; }
  void check(std::uint64_t id, host& where, std::uint64_t turn);
  void note_use_of_files(const host& where, const permalink& user, bots::turn_result& result);
  std::uint64_t expected_ms(const conversation& where) const;
  void measure(const conversation& where, std::uint64_t took_ms);
  void mistake_for_current(bot_turn_ended& event);
  void show_nodes(bot_picture& out) const;

  // turn_runs.cpp
  void begin_turn(std::uint64_t host, const permalink& user, conversation& where);
  void start_attempt(std::uint64_t host, turn_so_far what, conversation& where);
  void dispatch(std::uint64_t host, turn_so_far what, conversation& where);
  void conclude(std::uint64_t host, turn_so_far what, bots::turn_result result);
  std::optional<std::string> continue_turn(std::uint64_t host, turn_so_far& what, bots::turn_result& result);

  // checkpoint_waits.cpp
  void answer_checkpoints();
  void restart_timeout(std::uint64_t host, std::uint64_t run);

  // pinned_hosts.cpp
  void run_pinned_turns();
  steady_ms next_pinned_step() const;
  void lose_pinned_host(std::uint64_t id, bool has_run);

  bot_scene& scene_;
  conversation_queue& queue_;
  std::map<std::uint64_t, host> hosts_;
  std::vector<answer_bot_checkpoint> checkpoint_waits_; // the answers that runs are waiting for, oldest first
  turn_requests requests_{scene_, queue_};
  std::map<std::pair<log_index, bool>, pinned_turns> pinned_; // by release, and whether they are suspects
  std::map<std::string, node> nodes_{{"", {}}};               // by name; empty: this one
  std::vector<ready_host> ready_hosts_;                       // the main ones, during begin_turns()
  std::unordered_set<permalink, id_hash> use_files_;          // their turns continue on this node
  std::map<std::string, std::uint64_t, std::less<>> turn_ms_; // by kind
  std::map<std::uint64_t, permalink> lost_runs_;              // only for the planted bug STALE_EXECUTOR
  std::uint64_t ward_ = 0;                                    // 0: none
  std::uint64_t last_host_ = 0;
  bool is_draining_ = false;
  bool has_given_up_turns_ = false; // during begin_turns(), which then has to start their dead-letter handlers
  steady_ms wary_until_{};
  std::uint64_t longest_turn_ms_ = 0; // of those that succeeded, about
  std::uint64_t longest_cpu_ms_ = 0;  // the same of the CPU time
  steady_ms start_ward_at_{};
};

} // namespace signet
