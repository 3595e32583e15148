#pragma once
// BOT HOSTS: where a turn runs, for how long, and who is to blame when a process is lost.
//
// Two hosts (processes) run the program. The main one has many conversations at work. If it dies or hangs, whatever it
// had at work is suspected; suspects go to the second host, the ward, one at a time, so the one at fault is found out
// and the others go on. A conversation stays in the ward until a turn of it succeeds. A core that is always busy is
// felt by everybody on the machine, so poison after poison must not keep one busy. The ward's process wears a brake
// (cpu_brake). And for a while after a turn that took too long or its process with it, the main host allows each turn
// only a part of its time, and little more of a core than others have used; who needs more begins anew in the ward,
// with all of it and without blame. A turn that is pinned to an earlier release runs in a host of that release, which
// is started when it is needed.

#include "actors/bots/conversation_queue.hpp"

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
  void on(bot_fetched&& event);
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
  };
  struct host {
    log_index release{};
    bots::program_manifest program{};
    bool suspects = false, is_pinned = false, ready = false;
    std::map<std::uint64_t, turn_at_work> turns{};
    steady_ms idle_since{}; ///< when the last turn ended
  };
  struct pinned_turns {
    std::deque<turn_so_far> waiting;
    std::uint64_t host = 0;     ///< 0: none runs
    std::uint64_t failures = 0; ///< of its start, in a row
    steady_ms start_at{};
  };

  void make_way_in_ward();
  std::uint64_t start_host(log_index release, bool suspects);
  enum class fault : std::uint8_t { none, unknown, overdue, of_the_program };
  void lose_host(std::uint64_t id, const std::string& why, fault whose);
  void begin_turns(std::uint64_t host, bool suspects);
  static std::size_t turns_at_once(const host& of);
  void run(std::uint64_t host, turn_so_far what, conversation& where);
  bool has_suspects() const { return !queue_.ready(true).empty() || !queue_.unfinished(true).empty(); }
  bool is_at_work(const permalink& user) const;
  bool is_wary(std::uint64_t host) const;
  std::uint64_t time_of_a_turn(std::uint64_t host) const;

  // turn_runs.cpp
  void begin_turn(std::uint64_t host, const permalink& user, conversation& where);
  void dispatch(std::uint64_t host, turn_so_far what, conversation& where);
  void conclude(std::uint64_t host, turn_so_far what, bots::turn_result result);
  std::optional<std::string> continue_turn(std::uint64_t host, turn_so_far& what, bots::turn_result& result);

  // pinned_hosts.cpp
  void run_pinned_turns();
  steady_ms next_pinned_step() const;
  void lose_pinned_host(std::uint64_t id, bool has_run);

  bot_scene& scene_;
  conversation_queue& queue_;
  std::map<std::uint64_t, host> hosts_;
  std::map<std::uint64_t, std::pair<turn_so_far, bots::turn_result>> fetching_; // with the result that has asked
  std::map<std::pair<log_index, bool>, pinned_turns> pinned_; // by release, and whether they are suspects
  std::uint64_t main_ = 0, ward_ = 0;                         // 0: none
  std::uint64_t last_host_ = 0;
  std::uint64_t host_failures_ = 0; // in a row, without a turn at work
  steady_ms wary_until_{};
  std::uint64_t longest_turn_ms_ = 0; // of those that succeeded, about
  std::uint64_t longest_cpu_ms_ = 0;  // the same of the CPU time
  steady_ms start_host_at_{}, start_ward_at_{};
};

} // namespace signet
