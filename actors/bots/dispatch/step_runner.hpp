#pragma once
// Runs the attempts of steps (c.run), and records how they end. See records/step_timers.hpp for what the log holds.
//
// Invariants:
//  1. An attempt starts only when its timer is durable, and while its handler waits for it.
//  2. One turn consumes that timer and records the outcome, so a step that has an outcome never runs again.
//  3. An attempt counts as failed only through its own fault. The steps of a process that has ended start again in
//     smaller pools, and finally alone.
//  4. Whatever becomes of the turn that a program runs after a step, the outcome is recorded: step_continuation.hpp.

#include "actors/bots/dispatch/step_continuation.hpp"
#include "actors/bots/dispatch/step_hosts.hpp"

namespace signet {

class step_runner {
public:
  step_runner(scheduler_context& context, conversation_queue& queue) : context_{context}, queue_{queue} {}

  void step();
  bool has_queued() const { return !queued_.empty(); }
  /// Requires that no other runner has claimed the bot. Its timers would otherwise be run with our unwritten journals.
  void start_queued();
  steady_ms next_step() const;
  /// The steps that are expected to end within milliseconds, because the latest ones did.
  std::size_t count_quick_runs() const { return quick_in_a_row_ < runs_.size() ? 0 : runs_.size(); }
  /// False: the event is not, or not only, for steps.
  bool take(bot_event& event);
  /// The store may have changed in any way. Attempts that are still wanted continue.
  void look_again();
  void stop_all();
  void show(bot_picture& out) const;

private:
  /// A conversation, and the name of an attempt timer.
  using attempt_key = std::pair<permalink, timer_name>;
  struct attempt {
    enum class phase : std::uint8_t { unqueued, queued, running, fetching_file, continuing, ended };
    step_id step;
    wall_ms due{};
    stored_attempt stored;
    phase state = phase::unqueued;
    permalink about{}; ///< the person of its journal
    std::uint64_t host = 0, run = 0;
    steady_ms deadline{};
    wall_ms started{};
    link origin{}; ///< of its trace
    bool is_from_cache = false, has_timed_out = false;
    std::unique_ptr<bots::turn_result> result{};
    std::uint32_t length = 0; ///< of the journal that it has started with
    std::unique_ptr<step_continuation> continuation{};
  };
  struct failing_step {
    step_id step;
    std::string name;
  };
  using attempt_map = std::map<attempt_key, attempt>;

  void review(const permalink& user);
  void review_attempts(const permalink& user, loaded_conversation& where);
  void review_timers(const permalink& user, loaded_conversation& where);
  std::optional<stored_attempt> read_attempt(const attempt_key& key, wall_ms due) const;
  bool may_start(const loaded_conversation& where, const step_id& step) const;
  step_pool pool_for(const loaded_conversation& where, std::uint8_t crashes) const;
  void enqueue(const attempt_key& key, const due_steps::timer& timer, const loaded_conversation& where);
  bool start(const step_pool& pool, attempt_map::iterator at, const loaded_conversation& where);
  void restart(attempt_map::iterator at);
  attempt_map::iterator end_run(std::uint64_t run);
  void interrupt(attempt_map::iterator at);
  void finish(attempt_map::iterator at, bots::turn_result result);
  void await_continuation(attempt_map::iterator at, bots::turn_result of_step);
  void end_continuation(attempt_map::iterator at);
  bool is_awaited(const attempt& what, const loaded_conversation& where) const;
  bool is_outdated(const attempt_key& key, const attempt& ended) const;
  bool record_with_continuation(const attempt_key& key, attempt& ended, const loaded_conversation& where);
  void forget_failure(const permalink& user, const step_id& step);
  void record(const attempt_key& key, attempt& ended, loaded_conversation& where);
  step_note note_of_failure(const attempt_key& key, const attempt& ended) const;
  void park(const attempt_key& key, const attempt& ended, bot_turn& turn);
  void report_failure(const attempt& ended, const std::string& actor, bool is_final);
  bot_turn begin_turn(const attempt_key& key, wall_ms due, loaded_conversation& where) const;

  void on(bot_turn_ended& event);
  void on(bot_host_ended& event);
  void on(bot_host_starved& event);
  void on(bot_host_ready& event) { hosts_.on(event); }
  void on(bot_host_outdated& event) { hosts_.on(event); }
  void on(bot_fetched& event);
  void on(bot_step_progressed& event);
  void on(auto&) {}

  scheduler_context& context_;
  conversation_queue& queue_;
  handler_cache& cache_ = queue_.step_cache();
  step_hosts hosts_{context_, cache_};
  attempt_map attempts_;
  std::map<step_pool, std::deque<attempt_key>> queued_;     // may name attempts that were removed since
  std::map<std::uint64_t, attempt_map::iterator> runs_;     // of programs and of the file service
  std::set<std::pair<steady_ms, std::uint64_t>> deadlines_; // of those runs
  std::map<permalink, failing_step> failing_;               // the newest of each conversation, for the status
  std::set<permalink> to_review_;
  std::size_t quick_in_a_row_ = 0;
  bool is_draining_ = false;
};

} // namespace signet
