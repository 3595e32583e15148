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
//  6. A turn acts outside only after the log has pinned it to its release, and an invocation that has called or acted stays there.
//  7. A handler sees the result of an effect or request only when that is durable: turn_checkpoints.hpp.
// Whose turn is next: conversation_queue. Where it runs, and who is to blame: bot_hosts. This class keeps the log.

#include "actors/bots/dispatch/bot_hosts.hpp"
#include "actors/bots/dispatch/step_runner.hpp"

namespace signet {

/// `reads`, `key` and `random` outlive it.
class bot_core {
public:
  bot_core(permalink who, cluster_id cluster, const signing_key& key, bot_reads& reads, random_source& random, bot_rules rules = {});
  bot_core(const bot_core&) = delete;

  /// Events that do not fit the state (late answers, results of a host that is gone) have no effect.
  std::vector<bot_order> step(bot_event event, moment now);
  /// For an event that another one follows at once. The next step() starts turns, proposes and returns the orders for both.
  void take(bot_event event, moment now);
  bot_picture picture() const;
  /// Hosts may read these on their own threads.
  const unwritten_rows& rows_ahead() const { return queue_.rows_ahead(); }

private:
  enum class phase : std::uint8_t { resting, claiming, working, displaced };

  void on(bot_leads&& event);
  void on(bot_woken&& event);
  void on(bot_changed&& event);
  void on(bot_retries_ordered&& event);
  void on(bot_answered&& event);
  void on(bot_presence&& event);
  void on(bot_tick&& event);
  void on(bot_host_outdated&&) {}  // only hosts for steps report it
  void on(bot_step_progressed&&) {}
  /// All others are what a host says.
  void on(auto&& event) { hosts_.on(std::forward<decltype(event)>(event)); }

  // the log
  void restart();
  void claim();
  void propose(bytes entry);
  void write_what_has_ended();
  void refused(const entry_result& answer);
  void displace(const std::string& why);
  void begin_working();
  void wake_when_needed();

  permalink who_;
  cluster_id cluster_;
  const signing_key& key_;
  scheduler_context scene_;
  conversation_queue queue_{scene_};
  bot_hosts hosts_{scene_, queue_};
  step_runner steps_{scene_, queue_};

  phase phase_ = phase::resting;
  std::uint64_t term_ = 0;  // in which it leads; 0: it does not
  std::uint64_t epoch_ = 0;

  std::size_t proposed_ = 0;                     // of the turns that have ended, from the front: in the open proposal
  shared_bytes in_flight_;                       // null: no proposal is open
  std::uint64_t number_ = 0;                     // of the newest order to propose
  bool answered_ = true;                         // false: in flight; true: to be proposed again at try_at_
  steady_ms try_at_ = never;                     // in doubt, or displaced
  std::uint64_t doubts_ = 0, displaced_ = 0;     // in a row

  steady_ms wake_at_ = never;                    // as ordered last
};

} // namespace signet
