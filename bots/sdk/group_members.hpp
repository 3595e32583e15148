#pragma once
// The members of a wait that has started. Each answer costs the same, however large the group is.

#include "context_parts.hpp"

#include <set>

namespace signet::bots {

class group_members {
public:
  /// Gives the calls their numbers and deadlines, and the steps their keys. Throws error if there are too many calls to
  /// one actor.
  group_members(const context::parts& turn, std::vector<wait_state*> members, bool is_race);

  const std::vector<wait_state*>& all() const { return members_; }
  /// Its calls are sent and cancelled over several turns.
  bool is_large() const { return members_.size() > turn_waits_max; }
  std::size_t unfinished() const { return by_deadline_.size(); }
  std::size_t count_steps() const { return steps_; }
  bool awaits_work() const { return (steps_ > 0 || !calls_.empty()) && signals_.empty(); }
  wall_ms next_deadline() const;
  /// What a fingerprint covers of them.
  std::string shape() const;

  bool has_unsent_calls() const { return !unsent_.empty(); }
  /// As many as fit one turn.
  std::vector<actor_mail> send_calls();
  std::vector<step_wanted> start_steps();
  std::size_t open_calls() const { return open_calls_.size(); }
  /// For as many open calls as fit one turn.
  std::vector<actor_mail> cancel_calls();
  std::vector<std::string> callees() const;
  std::vector<std::string> signals() const;

  void take_answer(const actor_mail& mail, bool is_lone_call);
  void take_deadline(wall_ms due);
  /// They keep their keys. False: no step has failed.
  bool restart_failed_steps();

private:
  std::optional<std::size_t> find_answered(const actor_mail& mail);
  void settle(std::size_t index, wait_state::phase outcome);

  std::vector<wait_state*> members_;
  std::set<std::pair<wall_ms, std::size_t>> by_deadline_;              // the unfinished ones
  std::map<std::pair<std::string, std::uint64_t>, std::size_t> calls_; // by callee and number
  std::map<std::string, std::deque<std::size_t>> signals_;             // the unfinished ones, by type
  std::set<std::size_t> unsent_, open_calls_;
  std::deque<std::size_t> unstarted_steps_;
  std::size_t steps_ = 0, running_steps_ = 0;
};

} // namespace signet::bots
