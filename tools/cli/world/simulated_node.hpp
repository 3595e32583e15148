#pragma once
// A node's bots on one thread and in virtual time: the real bot_core for each of them, on one log. It carries out their
// orders, as bot_runner does on a node, and injects the faults of its schedule.
//
// Invariants:
//  1. Bots learn of new entries, and run, only within settle(), advance() and crash().
//  2. The clock stands still while any job is pending, so no turn or step times out.

#include "actors/admin/release_check.hpp"
#include "actors/bots/bot_core.hpp"
#include "actors/bots/stored_bot.hpp"
#include "actors/requests/bot_query.hpp"
#include "storage/setup/cluster_keys.hpp"
#include "tools/cli/world/failing_work.hpp"
#include "tools/cli/world/fake_services.hpp"
#include "tools/cli/world/fault_schedule.hpp"
#include "tools/cli/world/test_programs.hpp"

#include <deque>

namespace signet::world {

/// The same name has the same keys in every environment.
signing_key key_named(std::string_view purpose, std::string_view name);

struct hosted_bot {
  std::string name;
  const bot_identity& identity;
  failing_work failing{identity.who};
  bots::program_manifest manifest{};             ///< of the current release
  std::map<log_index, std::uint64_t> programs{}; ///< the test's number for each release
  bots::text_map config{};
  std::uint64_t letters = 0; ///< the newest number of a dead letter

  std::unique_ptr<stored_bot> reads{};
  std::unique_ptr<bot_core> core{}; ///< null after a crash
  std::map<std::uint64_t, log_index> hosts{};
  std::vector<bot_event> events{};
  bool is_changed = false, is_woken = false;
  steady_ms wake_at = never;

  const permalink& id() const { return identity.who; }
};

class simulated_node {
public:
  simulated_node(test_process& test, std::uint64_t seed, fault_schedule faults);

  /// A program that was deployed before returns to its earlier release.
  hosted_bot& deploy(std::uint64_t program, bots::program_manifest manifest);
  /// Throws failure if there is no such bot.
  hosted_bot& bot(std::string_view name);
  std::deque<hosted_bot>& all_bots() { return bots_; }
  void configure(hosted_bot& bot, bots::text_map config);

  entry_result append(bytes entry);
  /// Throws failure, with this subject, if the entry is refused.
  entry_result must_append(bytes entry, std::string_view subject);

  /// Deletes the data of erased people, except while their invocations may still compensate.
  void finish_erasures();

  /// Runs what is due. The clock moves only as far as retries with a number of attempts need.
  void settle();
  void advance(std::uint64_t ms);
  /// Runs the handlers of all waiting work, and loses their results.
  void crash();
  /// The bots forget everything that is not in the store.
  void restart();
  /// Also fills `trace` if the handler fails.
  query_outcome query(hosted_bot& bot, const bot_query& query, std::string& trace);

  /// The name of a person or a bot, or KIND/KEY.
  std::string name_of(const hosted_bot& bot, const permalink& user);

  struct letter_address {
    hosted_bot* bot = nullptr;
    std::uint64_t number = 0;
  };
  /// Of all dead letters so far, oldest first.
  const std::vector<letter_address>& letters() const { return letters_; }
  wall_ms now() const { return now_; }
  /// With the release that the bot runs as the target.
  release_check check_of_newest(const hosted_bot& bot);

  const cluster_id cluster;
  memory_log log;
  fake_file_store files{log};
  fault_schedule faults;
  test_programs programs;
  std::map<permalink, std::string> names; ///< of people and bots
  std::set<permalink> have_disconnected;

private:
  struct job {
    hosted_bot* bot = nullptr;
    std::variant<program_run, fetch_for_bot> what;
    log_index arrival{}; ///< jobs run in this order. 0: a timer, or the rest of a turn that has begun
    std::string subject() const;
  };

  void run_exclusively(const std::function<void()>& work);
  void run_due_work();
  /// False: nothing is due by then.
  bool move_to_next_event(steady_ms until);
  void feed_events();
  void feed_events(hosted_bot& bot);
  void sign_tree_head();
  void note_letters(hosted_bot& bot);

  job take_next_job();
  /// False: the node is to crash, and has not seen the outcome.
  bool perform(job next, bool loses_outcome);
  bot_turn_ended run_program(const program_run& run);
  bot_fetched fetch(hosted_bot& bot, const fetch_for_bot& order);
  bool chooses_crash(const job& after);
  static bots::text_map settings_of(const hosted_bot& bot);

  void carry_out(hosted_bot& bot, const propose_for_bot& order);
  void carry_out(hosted_bot& bot, const start_bot_host& order);
  void carry_out(hosted_bot& bot, const stop_bot_host& order);
  void carry_out(hosted_bot& bot, const run_bot_turn& order);
  void carry_out(hosted_bot& bot, const run_bot_step& order);
  void carry_out(hosted_bot& bot, const fetch_for_bot& order) { add_job({&bot, order}); }
  void carry_out(hosted_bot& bot, const tell_of_bot& order);
  static void carry_out(hosted_bot& bot, const wake_bot_at& order) { bot.wake_at = order.at; }
  /// There is no other node, no socket for checkpoints, and nobody who watches progress.
  static void carry_out(hosted_bot& /*bot*/, const auto& /*order*/) {}
  void add_run(hosted_bot& bot, std::uint64_t host, bots::turn_request request, log_index arrival);
  void add_job(job added);

  test_process& test_;
  seeded_source random_;
  wall_ms now_{1'704'099'600'000}; // Monday, 1 January 2024, 09:00 UTC
  std::deque<hosted_bot> bots_;
  std::deque<job> jobs_;
  std::pair<permalink, std::uint64_t> last_turn_; // the user and the number of the turn that has run last
  std::vector<letter_address> letters_;
  steady_ms seal_at_ = never;
  std::uint64_t term_ = 0, crashes_ = 0, turns_at_this_time_ = 0;
  bool is_running_ = false;
};

} // namespace signet::world
