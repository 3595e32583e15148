#pragma once
// Holds the conversations that have something to do, and decides whose turn is next. Its parts own their data:
//
//   work_finder       searches the store for work, and limits how many conversations are in memory
//   task_reader       reads and orders the tasks of one conversation
//   retry_schedule    counts failures, and holds the conversations that back off
//   unwritten_turns   holds turns from their end until they are durable
//   due_steps         holds the timers of steps
//   handler_cache     knows which suspended handlers the hosts keep in memory
//
// A conversation stays in memory while it is running or has unwritten turns. Everything here can be discarded and read
// from the store again.

#include "actors/bots/scheduler/due_steps.hpp"
#include "actors/bots/scheduler/handler_cache.hpp"
#include "actors/bots/scheduler/loop_detector.hpp"
#include "actors/bots/scheduler/queued_callbacks.hpp"
#include "actors/bots/scheduler/retry_schedule.hpp"
#include "actors/bots/scheduler/task_reader.hpp"
#include "actors/bots/scheduler/work_finder.hpp"

#include <unordered_map>

namespace signet {

class conversation_queue final : private work_receiver {
public:
  explicit conversation_queue(scheduler_context& context) : context_{context} {}

  /// Reads what has become due.
  void step();
  steady_ms next_step() const { return std::min(finder_.next_step(), retries_.next_due()); }

  // Changes in the store.
  void begin() { finder_.start(); }
  void forget();
  void woken() { finder_.wake(); }
  void look_again(bool same_release);
  void came_or_went(const permalink& user);
  /// Adds its task, if an operator wants this dead letter tried again.
  void find_retry(std::uint64_t letter);
  void search_tasks() { finder_.search_tasks(); }

  // Running turns.
  /// The conversations whose turn may start.
  ready_queue& ready() { return ready_; }
  /// The same for those that run in isolation, the next one first.
  std::deque<permalink>& ready_isolated() { return isolated_ready_; }
  /// Turns that have started and need another run. They come before ready().
  std::deque<turn_in_progress>& unfinished(bool is_isolated) {
    return is_isolated ? isolated_unfinished_ : unfinished_;
  }
  loaded_conversation* find(const permalink& user) override;
  /// Call update() afterwards, which unloads it again.
  loaded_conversation& find_or_load(const permalink& user) override;
  void update(const permalink& user) override;
  due_steps& steps() { return steps_; }
  handler_cache& cache() { return cache_; }
  const handler_cache& cache() const { return cache_; }
  /// The same for the hosts of steps.
  handler_cache& step_cache() { return step_cache_; }
  bool has_handled(const permalink& user, const bot_cause& cause) const { return unwritten_.has_handled(user, cause); }
  /// Null: this run no longer counts.
  loaded_conversation* find_running(const permalink& user, std::uint64_t run);
  bool takes_more() const { return !unwritten_.is_full(); }
  /// The cause of the turn that is about to start.
  const bot_cause& choose_task(const permalink& user, loaded_conversation& what);
  row_scan rows_of(const permalink& user) const { return unwritten_.rows_of(user); }
  journal_owner owner_of(const permalink& user) const {
    return {context_.standing.id, user, conversations_.at(user).party.actor};
  }
  const unwritten_rows& rows_ahead() const { return unwritten_.rows(); }
  /// Whether an operator has cancelled the failing turn of this conversation.
  bool is_aborted(const permalink& user, const loaded_conversation& what) const;
  /// For runs and requests.
  std::uint64_t next_id() { return ++last_id_; }
  /// Gives the turn a new id, so that the results of its earlier runs no longer count.
  void start_run(turn_in_progress& what, loaded_conversation& where);
  /// A turn that is pinned waits until its checkpoints are durable.
  void run_again(turn_in_progress what);
  /// Pins a running turn in the log, and records those of `results` that the log lacks.
  void add_checkpoint(turn_in_progress& what, std::span<const bot_outside_call> results);
  void end_turn(bot_turn turn, std::vector<bots::outgoing> messages, std::optional<turn_checkpoints> checkpoints = {});
  void fail_turn(turn_in_progress what, std::string_view error, std::string_view trace = {},
                 const bots::failure_rule& rule = {});
  /// Makes a dead letter of a cause for which no handler can run. The conversation continues.
  void reject_turn(turn_in_progress what, std::string_view error, letter_kind kind = letter_kind::report);

  // Writing turns.
  const std::deque<ended_turn>& ended() const { return unwritten_.all(); }
  steady_ms write_at(std::size_t quick_steps, std::size_t quick_turns) const {
    return unwritten_.write_at(ready_.size(), quick_steps, quick_turns);
  }
  /// The first `count` of ended() are durable.
  void written(std::size_t count);
  /// Fails a turn whose message apply has refused, and discards the later turns of its conversation.
  void take_back(std::size_t at, std::size_t message, const std::string& why);
  /// Drops the turns of users who were erased meanwhile, which apply refuses. False: there are none.
  bool drop_turns_of_erased();

  void show(bot_picture& out) const;

private:
  /// Adds the conversation to a ready queue if it can run. Otherwise it keeps its place in memory until update().
  void enqueue(const permalink& user, loaded_conversation& what);
  using conversation_map = std::unordered_map<permalink, loaded_conversation, id_hash>;

  void add_task(const permalink& user, bot_cause cause) override;
  loaded_conversation& load(const permalink& user);
  loaded_conversation& reload(const permalink& user, std::size_t from);
  void unload(conversation_map::iterator at);
  void reset_steps();
  void forget_handler(const permalink& user);
  void find_work_after_retry(const bot_turn& turn);
  std::optional<bot_cause> find_resumption(const permalink& user, loaded_conversation& what);
  std::optional<bot_cause> find_outcome_before_cancellation(const permalink& user, const loaded_conversation& what);
  bool defer_timeout(const permalink& user, loaded_conversation& what);
  bool is_worth_keeping(const permalink& user, const loaded_conversation& blocked) const;

  scheduler_context& context_;
  conversation_map conversations_;
  ready_queue ready_;
  std::deque<permalink> isolated_ready_;
  std::deque<turn_in_progress> unfinished_, isolated_unfinished_;
  std::unordered_map<permalink, turn_in_progress, id_hash>
      awaiting_commit_; // they run again when their checkpoints are durable
  std::unordered_set<permalink, id_hash> deferred_timeouts_;
  std::uint64_t last_id_ = 0;

  unwritten_turns unwritten_{context_};
  task_reader tasks_{context_, unwritten_};
  work_finder finder_{context_, *this, ready_};
  retry_schedule retries_{context_};
  loop_detector loops_{context_};
  due_steps steps_;
  queued_callbacks callbacks_{context_};
  handler_cache cache_{context_}, step_cache_{context_};
};

} // namespace signet
