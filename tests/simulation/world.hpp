#pragma once
// WORLD: one cluster, its network, its disks, its clocks, its clients, and everything that is done to them, in one thread and
// in virtual time.
//
//   nodes     take turns; a turn's frames and answers leave when its commits are through (`disk_slow`)
//   disks     LMDB in memory. A crash leaves what was committed; crashes happen between turns and at commits, before
//             them and behind them. (What a power cut leaves of a commit is tests/system/crash.)
//   network   frames may be lost, doubled, late, overtaken, or held. Each node dials each other one and sends on what it has
//             dialed, and its first frame is never overtaken; a cut ends that link after a while at either side, or is never noticed
//   clocks    each node has its own: another speed, and a wall clock that jumps. The product judges by which time it goes
//   clients   publish, sign, send again what was not answered with the identical bytes, move cursors, open and close
//             sessions; some write two messages under one number. They ask the replica. Phones speak MQTT with session cores
//   operators take nodes in and out, let a cluster of one grow, recover lost disks, move all of it to new machines from a backup,
//             upgrade. What stands in the log they never say again
//   a bot     runs where somebody leads; others believe at times that they run it too, and what was said is said again
//   workload  a bot of keyed actors runs in the same way (workload.hpp). The turns of both run on all nodes (executors.hpp)
//
// Two phases: faults until frame.faults_end; then everything heals at once, and within 10 seconds all nodes must be equal,
// every client answered, the bot done, and a new entry committed through every node. A node that lost its disk may take a
// minute to come back, for which no entry waits.

#include "actors/clock/judged_clock.hpp"
#include "tests/simulation/cast.hpp"
#include "tests/simulation/chance.hpp"
#include "tests/simulation/decisions.hpp"
#include "tests/simulation/judge.hpp"
#include "tests/simulation/member.hpp"

#include <array>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <queue>

namespace signet::simulation {

struct run_counts {
  std::uint64_t events = 0, turns = 0, commits = 0, frames = 0, acknowledged = 0, committed = 0, leaderships = 0, crashes = 0,
                starts = 0;
  micros healed_in = 0;  ///< how long after the faults everything was well
  std::array<std::uint64_t, deeds_count> deeds{};  ///< with an effect
  std::array<std::uint64_t, happenings_count> happenings{};
  void add(const run_counts& other);
};

/// Told of everything that happens, when somebody wants to read it.
using trace_sink = std::function<void(micros at, const std::string& line)>;

class client;
class phone;
class front;
class bot_seat;
class workload;

class world {
public:
  /// `scratch`: a directory in memory, for the stores.
  world(schedule what, std::filesystem::path scratch, trace_sink trace = nullptr);
  ~world();
  world(const world&) = delete;

  /// The whole run. Throws finding.
  void run();
  const run_counts& counts() const { return counts_; }

  // -- for scenarios, which bring their own order of events -------------------------------------------------------------
  void run_until(micros end);
  micros now() const { return now_; }
  void at(micros when, std::function<void()> what);
  void start_node(std::size_t node);
  void crash_node(std::size_t node);
  bool up(std::size_t node) const { return nodes_[node].software != nullptr; }
  /// Frames from one to the other are lost (+1) until undone (-1). Links end when that lasts.
  void cut(std::size_t from, std::size_t to, int by);
  /// Keeps the disk of a node that is up as it is now, and puts it back to that, with the node down in between.
  void keep_disk(std::size_t node);
  void roll_back(std::size_t node);
  bool fenced(std::size_t node) const { return nodes_[node].fenced; }
  /// `signet recover` on a node that is down, and its start.
  void recover(std::size_t node) { (void)lose_disk(nodes_[node], 20 * ms); }
  void add_client(std::size_t number) { do_deed({now_, 0, deed::client, number}); }
  void do_deed(const decision& what);
  std::optional<std::size_t> find_leader() const;
  const member& software(std::size_t node) const { return *nodes_[node].software; }
  class judge& judge() { return judge_; }
  /// What the node's people ask of it; the answer comes when it leaves the node. Not reachable: ec::io.
  using on_answer = std::function<void(std::size_t node, result<entry_result>)>;
  struct request {
    bytes entry;
    bool from_reserve = false, idempotent = false;
  };
  void ask(std::size_t node, const request& what, on_answer then);
  /// Asked again and again, everywhere, with the identical bytes, until there is an answer.
  using on_done = std::function<void(std::size_t node, const entry_result&)>;
  void insist(request what, std::uint64_t who, on_done then);
  const storage::environment& store(std::size_t node) const { return nodes_[node].software->store(); }
  /// What an operator says to one node.
  void tell(std::size_t node, const member_order& what) { order(nodes_[node], what); }
  /// May change what a node sends; false: it is lost. Then alarms are to be expected.
  std::function<bool(std::size_t from, wire_frame& frame)> tamper;
  bool somebody_lies = false;
  /// Reaper and sealer work from now until then.
  void let_go_until(micros end);
  /// Heals everything and waits until all is well; throws finding if it takes longer than 10 s.
  void heal_and_settle();

  // -- for clients -----------------------------------------------------------------------------------------------------
  std::size_t nodes() const { return frame_.nodes; }
  bool quiet() const { return quiet_; }
  /// Whether contents have lives of seconds in this run, and people erase.
  bool lets_go() const { return frame_.seed % 7 == 0; }
  /// Whether records are sealed and pruned, too, and stores compacted.
  bool prunes() const { return frame_.seed % 14 == 0; }
  std::uint64_t seed() const { return frame_.seed; }
  void count(happening what, std::uint64_t times = 1) { counts_.happenings[static_cast<std::size_t>(what)] += times; }
  bool equivocates(std::size_t client) const { return equivocators_.contains(client); }
  wall_ms true_time() const;
  void say(const std::string& line) const {
    if (trace_)
      trace_(now_, line);
  }
  bool traced() const { return trace_ != nullptr; }

  // -- for what stands in a node beside its replica ----------------------------------------------------------------------
  /// Null: it is down.
  front* front_of(std::size_t node) const { return nodes_[node].people.get(); }
  std::uint64_t next_connection() { return ++connections_; }
  std::uint32_t session_s() const { return frame_.session_s; }
  moment clock(std::size_t node) const { return {steady(nodes_[node]), wall(nodes_[node])}; }
  /// When it will be this time of its steady clock.
  micros when(std::size_t node, steady_ms at) const { return world_time(nodes_[node], at); }
  /// As at(), but a node that pauses does it afterwards. It may be another life of it: `what` sees to that.
  void on_node(std::size_t node, micros when, std::function<void()> what);
  std::uint64_t life(std::size_t node) const { return nodes_[node].life; }
  /// Changes whenever the link is lost or dialed.
  std::uint64_t connection(std::size_t from, std::size_t to) const { return between(from, to).connection; }
  /// When a frame that is sent now arrives; nothing: the way is cut.
  std::optional<micros> arrival_of_frame(std::size_t from, std::size_t to, chance& how) const;
  /// Whether one node would now receive a sign of life from the other.
  bool is_heard(std::size_t from, std::size_t to) const;
  /// Whether it is a running member with this release, and is not about to leave.
  bool may_execute(std::size_t node) const;
  std::vector<bool> published;  ///< of the cast: acknowledged somewhere

private:
  struct event {
    micros at = 0;
    std::uint64_t number = 0;
    std::function<void()> what;
    bool operator>(const event& other) const { return at != other.at ? at > other.at : number > other.number; }
  };
  struct asked {
    on_answer then;
  };
  struct armed_disk {
    std::uint64_t commits = 0;
    bool behind = false, error = false;
    micros down_for = 0;
  };
  /// What the operators want of a machine.
  enum class station : std::uint8_t { out, standby, voter };
  struct node {
    std::size_t number = 0;
    station wanted = station::voter;
    bool off = false;       ///< switched off, without a store: no member, and not to become one
    bool arriving = false;  ///< it has a new disk, and does not stand yet as it is wanted
    /// As its store says: who it is (0: nobody yet), and the newest configuration in its log.
    raft::server_id id{};
    log_index members_index{};
    raft::configuration members;
    std::filesystem::path directory;
    std::unique_ptr<member> software;
    std::uint64_t life = 0, next_turn = 0;
    std::uint64_t turns_in = 0, turns_there = 0;  ///< which 100 ms, and how many turns in them
    micros turn_at = 0, busy_until = 0, paused_until = 0;
    double speed = 1;
    std::int64_t wall_step_ms = 0;
    micros slow_commit = 0;
    bool has_flushed = false; ///< in this turn
    std::optional<judged_clock> time;  ///< by which it goes; outlives its processes, as DATA/clock does
    int disk_low = 0, disk_full = 0;
    std::optional<std::uint64_t> disk_ends_at;  ///< size of the data file
    bool ran_out = false;
    bool older = false;    ///< it runs the release before
    bool ordered = false;  ///< the cluster knows what is wanted of it: nobody says that again
    signet::term led{};
    bool stays_down = false;
    bool rolled_back = false, fenced = false;
    std::vector<armed_disk> armed;
    std::vector<std::function<void()>> held;  ///< by a pause
    std::map<storage::proposal_ticket, asked> waiting;
    std::shared_ptr<front> people;  ///< of this life
    std::shared_ptr<bot_seat> bot, workload_bot;
  };

  // time
  steady_ms steady(const node& x) const;
  wall_ms machine_clock(const node& x) const;
  wall_ms wall(const node& x) const;
  void look_at_clocks(node& x);
  micros world_time(const node& x, steady_ms at) const;
  // nodes
  member_options options_of(const node& x);
  void wake(node& x, micros when);
  void run_held(node& x);
  void turn(node& x);
  bool inside(node& x, const std::function<void()>& what);
  void answer_during_turn(node& x, storage::proposal_answer answer);
  void after_turn(node& x, member::turned done);
  void release(node& x, std::uint64_t life, member::turned done);
  void fell(node& x, micros down_for, const std::string& why);
  void on_commit(storage::commit_moment when);
  bool is_expected(const node& x, const std::string& alarm) const;
  void note(node& x, const shown& seen);
  // disks
  static std::uint64_t stored_bytes(const node& x);
  void check_room(node& x);
  void put_new_disk(node& x);
  void note_stored_membership(node& x);
  bool lose_disk(node& x, micros down_for);
  bool bears_loss_of(const node& x) const;
  bool move_house(micros down_for);
  // operators
  void operate();
  void order(node& leader, const member_order& what);
  void hand_over_from(node& leader);
  bool take_in(node& x, station as);
  bool take_out(node& x);
  void switch_off(node& x);
  bool install(node& x, bool older);
  void note_orders(node& x, const shown& seen, const member::turned& done);
  void grow();
  bool changes_wait() const;
  bool can_do_without(const node& x) const;
  // network
  struct link {
    std::uint64_t connection = 0;  ///< the newest; frames of older ones are lost
    bool up = false, dialing = false;
    int cut = 0;      ///< how many faults stop frames here
    int muted = 0;    ///< the same, unnoticed
    micros cut_since = 0, held_until = 0, last_arrival = 0;
    std::optional<micros> opened;  ///< when the first frame of this connection arrives: before all others, as links see to it
    chance frames, life;
    link(std::uint64_t seed, std::uint64_t which) : frames{seed, 5, which}, life{seed, 7, which} {}
  };
  link& between(std::size_t from, std::size_t to) { return links_[from * frame_.nodes + to]; }
  const link& between(std::size_t from, std::size_t to) const { return links_[from * frame_.nodes + to]; }
  bool passable(std::size_t one, std::size_t other) const {
    return between(one, other).cut == 0 && between(other, one).cut == 0;
  }
  void send(std::size_t from, sent_frame what);
  void deliver(std::size_t from, std::size_t to, std::uint64_t connection, const wire_frame& frame);
  void dial(std::size_t from, std::size_t to, micros after);
  void lose_link(std::size_t from, std::size_t to);
  void lose_links_of(std::size_t node);
  void cut_groups(const std::function<bool(std::size_t, std::size_t)>& apart, micros lasts);
  void undo_after(micros lasts, std::function<void()> undo);
  bool carry_out(const decision& what);
  void insist_again(std::shared_ptr<struct errand> what);
  bool all_well(std::string* why_not);
  bool clock_of_log_is_right() const;
  void let_go();
  void check_trailer();
  void verify_stores();

  frame_of_run frame_;
  std::vector<decision> decisions_;
  std::filesystem::path scratch_;
  trace_sink trace_;
  class judge judge_;
  run_counts counts_;

  micros now_ = 0;
  std::uint64_t event_numbers_ = 0;
  std::priority_queue<event, std::vector<event>, std::greater<>> future_;
  bool healed_ = false, quiet_ = false, room_was_short_ = false;
  bool risen_ = false;  ///< the log is at the newest level
  bool grown_ = true;  ///< false: founded by one, and the others have no votes yet
  std::uint64_t unanswered_ = 0;

  std::deque<node> nodes_;
  node* running_ = nullptr;  ///< whose code is on the stack
  std::vector<link> links_;
  std::uint64_t loss_ = 0, doubling_ = 0, delay_ = 0, lost_answers_ = 0;
  bool reordering_ = false;
  chance answers_;

  std::set<std::size_t> equivocators_;
  std::vector<std::unique_ptr<client>> clients_;
  std::vector<std::unique_ptr<phone>> phones_;
  std::unique_ptr<workload> workload_;  ///< null in scenarios
  std::uint64_t connections_ = 0;
};

inline std::string node_name(std::size_t node) { return "n" + std::to_string(node); }

/// What a crash at a commit throws. No exception of the product, so nothing in it takes notice.
struct power_gone {};

} // namespace signet::simulation
