#pragma once
// Runs turns, steps and queries in the test's process, and checks that handlers are deterministic.
//
// A node lets a program cache every suspended handler. Here a short journal is replayed in every turn, so that a test
// notices a handler that behaves differently each time. The steps of one wait run in a new copy, and so see what they
// would see after a crash. That copy also gets later turns, and its results must equal those of the replay.

#include "signet/turn.hpp"
#include "tools/cli/world/test_process.hpp"

#include <map>

namespace signet::world {

/// The first `length` of the turns. Runs share the list, which only grows.
struct shared_journal {
  std::shared_ptr<std::vector<bots::journal_step>> turns{};
  std::size_t length = 0;
};

struct program_run {
  std::uint64_t program = 0; ///< the test's number for it
  std::uint64_t host = 0;
  bots::turn_request request{}; ///< without its journal, and for a step also with `bot` and `user`
  std::string owner{};          ///< the name of its person or actor
  shared_journal journal{};
};

class test_programs {
public:
  test_programs(test_process& test, const wall_ms& now) : test_{test}, now_{now} {}

  /// Moves the request's journal into `journal`, after the turns that it omits. False: those are unknown.
  bool complete_journal(program_run& run);
  bots::turn_result run(const program_run& run);
  /// For a query or a check, whose result is not recorded.
  bots::turn_result run_once(std::uint64_t program, const bots::turn_request& request);
  /// After a crash, or a change that cached handlers must not outlive.
  void forget_copies();
  void forget_host(const permalink& bot, std::uint64_t host);

  /// Runs every finished turn again. Throws failure. `with_results` lets the test's process explain a difference.
  void check_replay(bool with_results);

private:
  /// A suspended handler in the memory of the test's process.
  struct cached_copy {
    std::uint64_t program = 0, key = 0;
    std::size_t seen = 0;
  };
  struct cached_journal {
    std::shared_ptr<std::vector<bots::journal_step>> turns;
    cached_copy copy{};
  };
  struct copies_of_steps {
    cached_copy newest{};
    bool has_wait_ended = false;        ///< the one whose steps have run in `newest`
    std::vector<cached_copy> earlier{}; ///< only while the journal is short
  };
  struct finished_turn {
    program_run run;
    bots::turn_result result;
  };
  using journal_key = std::tuple<permalink, std::uint64_t, std::uint64_t>; // bot, host and cache key
  using actor_key = std::pair<permalink, permalink>;

  bots::turn_result call(json header, std::uint64_t program, const bots::turn_request& request);
  /// Without a copy, the handler is replayed from its beginning.
  bots::turn_result run_in(cached_copy* copy, const program_run& run, const json& header);
  bots::turn_result run_step(const program_run& run);
  void check_copy_of_steps(const program_run& run, const bots::turn_result& replayed);
  void check_copy(cached_copy& copy, const program_run& run, const bots::turn_result& replayed);
  void drop(cached_copy& copy);
  void drop(std::vector<cached_copy>& copies);
  void drop_copy_of_steps(const actor_key& whose);

  test_process& test_;
  const wall_ms& now_;
  std::map<journal_key, cached_journal> journals_;
  std::map<actor_key, copies_of_steps> copies_of_steps_;
  std::map<std::uint64_t, std::vector<std::uint64_t>> dropped_; // the keys that each program has yet to be told
  std::vector<finished_turn> finished_;
};

/// Whether the turn does not have to run again for something that it lacks. It may have failed.
bool is_complete(const bots::turn_result& result);
/// "turn 3 of alice", or "a step of order/7".
std::string describe(const program_run& run);

} // namespace signet::world
