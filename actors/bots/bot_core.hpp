#pragma once
// What a bot's runner decides: whose turn is next, where it runs, what to propose, what to try again, what to set aside.
// Plain C++: step(event, now) → orders; no actor, no disk, no clock.
//
// The problem: between "the handler ran" and "its effects are in the log" anything may stop us, or leave us without an
// answer; and one user's poison must not stop the others. The idea: the log is the only memory. What some turns have brought
// about is one entry, which names the epoch under which this node runs the bot and the number of each turn; apply accepts it
// once. Everything here can be thrown away and read again.
// Invariants:
//  1. One proposal in flight. Without a definite answer the identical bytes are proposed again, never other ones.
//  2. One turn at a time in a conversation, in order. The next one may begin before the one before is durable: it works on
//     what that one has left, and its effects stand behind it, in the same entry or a later one.
//  3. A failed attempt is durable before the handler runs again on its cause.
//  4. The bot runs on the node that leads surely, under an epoch of its own.
//  5. A pause starts no new turn, and undoes none: what has begun ends and counts, so nothing outside is called twice for it.
// Two hosts (processes) run the program. The main one has many conversations at work. If it dies or hangs, whatever it had at
// work is suspected; suspects go to the second host, the ward, one at a time, so the one at fault is found out and the
// others go on. A conversation stays in the ward until a turn of it succeeds.
// A core that is always busy is felt by everybody on the machine, so poison after poison must not keep one busy. The ward's process
// wears a brake (cpu_brake). And for a while after a turn that took too long or its process with it, the main host allows each turn
// only a part of its time, and little more of a core than others have used; who needs more begins anew in the ward, with all of it and
// without blame.

#include "actors/bots/bot_ports.hpp"
#include "actors/supervision/backoff.hpp"

#include <deque>
#include <map>
#include <set>
#include <unordered_map>

namespace signet {

struct bot_rules {
  supervision::backoff_rule retry{std::chrono::milliseconds{200}, std::chrono::milliseconds{60'000},
                                  std::chrono::milliseconds{200}};
  supervision::backoff_rule in_doubt{std::chrono::milliseconds{50}, std::chrono::milliseconds{5'000},
                                     std::chrono::milliseconds{20}};
  supervision::backoff_rule host_start{std::chrono::milliseconds{100}, std::chrono::milliseconds{60'000},
                                       std::chrono::milliseconds{20}};
  std::size_t conversations_max = 20'000;  ///< in memory, about; the others wait in the store
  std::size_t tasks_read = 64;             ///< of one conversation at once
  std::size_t unwritten_max = 1'024;       ///< turns that are done and not durable; then no new one begins
  std::size_t unwritten_bytes_max = 8U << 20;  ///< the same of what they have brought about
  std::uint64_t ward_idle_ms = 10'000;     ///< then its process ends
  std::uint64_t wary_ms = 60'000;          ///< after a turn that took too long, or its process with it
  std::uint64_t wary_part = 10;            ///< of its time is what a turn in the main host has then
  std::uint64_t wary_cpu_ms = 5;           ///< and so much CPU time, or four times what the longest one has used
  std::uint64_t wary_rest_ms = 100;        ///< between a process that was lost and the next one
  std::uint64_t ward_rest_ms = 1'000;      ///< the same in the ward: a process that ends there has filled its memory, perhaps
  std::uint64_t changes_told = 16;         ///< more than that behind: only whether he is there now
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
  std::size_t conversations = 0;  ///< in memory
  std::size_t running = 0, unwritten = 0, backing_off = 0;
  std::string_view host;          ///< none, starting, ready
  std::uint64_t turns = 0, messages = 0, failures = 0, dead_letters = 0, in_doubt = 0, hosts_lost = 0;  ///< since it started
  std::string last_failure;       ///< may hold what the program says, and with it what users wrote
  std::string last_cause;         ///< the same in words of this node alone
};

/// `reads`, `key` and `random` outlive it.
class bot_core {
public:
  bot_core(permalink who, cluster_id cluster, const signing_key& key, bot_reads& reads, random_source& random, bot_rules rules = {});
  bot_core(const bot_core&) = delete;

  /// Events that do not fit the state (late answers, results of a host that is gone) have no effect.
  std::vector<bot_order> step(bot_event event, moment now);
  bot_picture picture() const;

private:
  enum class phase : std::uint8_t { resting, claiming, working, displaced };
  struct conversation {
    storage::conversation_row ahead;   ///< after all turns that have ended, durable or not
    std::optional<bot_memory> memory;  ///< after them; nothing: what the views say
    std::deque<bot_cause> tasks;
    std::set<std::string> timers;      ///< names of those that stand in `tasks`: there may be thousands
    inbox_position read{};             ///< messages up to here are in `tasks`, or done
    bool more = true;                  ///< the store may hold others behind `read`
    bool moved = true;                 ///< he may have come or gone since the bot was told
    std::uint64_t told = 0;            ///< the newest such change, of turns that have ended
    bool listed = false;               ///< in one of `ready_`
    bool suspect = false;              ///< runs in the ward
    bool gave_way = false;             ///< to somebody there, in this attempt
    std::uint64_t running = 0;         ///< id of the turn at work; 0: none
    std::size_t unwritten = 0;
    steady_ms not_before{};            ///< never: a failure of it is not durable yet
  };
  struct ended_turn {
    bot_turn turn;
    std::vector<bots::outgoing> messages;
    std::size_t size_bytes = 0;
  };
  struct turn_at_work {
    permalink user;
    bot_turn begun;
    steady_ms since{};
    steady_ms deadline{};
    steady_ms deadline_max{};  ///< also for a process that starves, as one does whose own threads are too many
    bool in_full = true;       ///< it has all the time that the program declares
    std::uint64_t starved_ms = 0;
  };
  struct host {
    log_index release{};
    bool ready = false;
    std::map<std::uint64_t, turn_at_work> turns;
    steady_ms idle_since{};    ///< when the last turn ended
  };

  void on(bot_leads&& event);
  void on(bot_woken&& event);
  void on(bot_changed&& event);
  void on(bot_answered&& event);
  void on(bot_host_ready&& event);
  void on(bot_host_ended&& event);
  void on(bot_host_starved&& event);
  void on(bot_host_overdrawn&& event);
  void on(bot_turn_ended&& event);
  void on(bot_presence&& event);
  void on(bot_tick&& event);

  // the log
  void claim();
  void propose(bytes entry);
  void in_doubt();
  void write_what_has_ended();
  void written();
  void refused(const entry_result& answer);
  void take_back(std::size_t at, const std::string& why);
  void displace(const std::string& why);
  void begin_working();
  void forget_work();

  // conversations
  void gather();
  conversation& find_or_add(const permalink& user);
  void add_task(const permalink& user, bot_cause cause);
  void add_presence(const permalink& user, conversation& to);
  void list(const permalink& user, conversation& what);
  bool may_run(const conversation& what) const;
  void let_go(const permalink& user);
  void end_turn(bot_turn turn, std::vector<bots::outgoing> messages);
  void fail_turn(bot_turn turn, std::string error, std::string trace);

  // hosts
  void keep_hosts();
  void make_way_in_ward();
  std::uint64_t start_host(bool suspects);
  enum class fault : std::uint8_t { none, unknown, overdue, of_the_program };
  void lose_host(std::uint64_t id, const std::string& why, fault whose);
  void begin_turns(std::uint64_t host, std::deque<permalink>& ready, std::size_t at_once);
  void begin_turn(std::uint64_t host, const permalink& user, conversation& what);
  bool is_at_work(const permalink& user) const;
  bool is_wary(std::uint64_t host) const;
  std::uint64_t time_of_a_turn(std::uint64_t host) const;

  void wake_when_needed();

  permalink who_;
  cluster_id cluster_;
  const signing_key& key_;
  bot_reads& reads_;
  random_source& random_;
  bot_rules rules_;

  phase phase_ = phase::resting;
  std::uint64_t term_ = 0;  // in which it leads; 0: it does not
  moment now_;
  std::vector<bot_order> orders_;
  std::uint64_t epoch_ = 0;
  bot_standing standing_;

  std::unordered_map<permalink, conversation, id_hash> conversations_;
  std::deque<permalink> ready_, ward_ready_;
  std::multimap<steady_ms, permalink> later_;    // conversations that wait before they try again
  std::optional<permalink> discovered_;          // users up to here are known; nothing: all of them
  std::optional<permalink> moved_;               // the same of those who have come or gone
  inbox_position seen_{};
  bool arrived_ = false;                         // there may be more behind seen_
  std::optional<bot_reads::due> timers_read_;    // the newest one
  bool timers_due_ = false;                      // there may be more
  wall_ms next_timer_{};                         // 0: none
  bool retries_asked_ = false;
  std::optional<storage::bot_seal_found> seals_read_;  // the newest one
  steady_ms seals_at_ = never;                   // when to look for seals; never: none is waited for

  std::deque<ended_turn> ended_;                 // in the order in which they ended
  std::size_t ended_bytes_ = 0;
  std::size_t proposed_ = 0;                     // of ended_, from the front: in the open proposal
  shared_bytes in_flight_;                       // null: no proposal is open
  std::uint64_t number_ = 0;                     // of the newest order to propose
  bool answered_ = true;                         // false: in flight; true: to be proposed again at try_at_
  steady_ms try_at_ = never;                     // in doubt, or displaced
  std::uint64_t doubts_ = 0, displaced_ = 0;     // in a row

  std::map<std::uint64_t, host> hosts_;
  std::uint64_t main_ = 0, ward_ = 0;            // 0: none
  std::uint64_t last_host_ = 0, last_turn_ = 0;
  std::uint64_t host_failures_ = 0;              // in a row, without a turn at work
  steady_ms wary_until_{};
  std::uint64_t longest_turn_ms_ = 0;            // of those that succeeded, about
  std::uint64_t longest_cpu_ms_ = 0;             // the same of the CPU time
  steady_ms start_host_at_{}, start_ward_at_{};
  steady_ms wake_at_ = never;                    // as ordered last
  bot_picture counts_;
};

} // namespace signet
