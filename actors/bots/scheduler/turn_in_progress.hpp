#pragma once
// A turn from its start until it ends or fails.

#include "actors/bots/records/turn_checkpoints.hpp"
#include "actors/bots/scheduler/bot_ports.hpp"
#include "messages/util/hooks.hpp"

namespace signet {

/// What a turn is given beside its state and its rows.
struct turn_inputs {
  cause_content content;
  std::optional<storage::invocation_row> retried{};    ///< of the dead letter that is tried again
  std::optional<storage::invocation_row> invocation{}; ///< that the cause might resume
  signet::journal journal{};                           ///< of `invocation`
  mail_place sent_at{};                                ///< of the mail that is the cause, also if it was delayed
  std::optional<bots::actor_mail> receipt{};           ///< for a call that is taken as a signal
};

/// A turn takes several runs if its program asks for rows or a request, or has a dead-letter handler.
struct turn_in_progress {
  bot_turn turn;
  std::vector<bots::row_range> rows{};
  std::uint64_t id = 0;                        ///< of its current run; see turn_state
  std::shared_ptr<const turn_inputs> inputs{}; ///< null: they are yet to be read
  log_index fallback_release{};                ///< runs the turn, because the newest one cannot read its journal
  turn_checkpoints checkpoints{};              ///< see load_checkpoints
  std::vector<bots::http_wanted> sent{};       ///< after the last run; the next one compares its requests with them
  std::uint64_t changes = 0;                   ///< scheduler_context::changes at the last run
  std::uint64_t host = 0, cache_key = 0;       ///< of the last run; the key is 0 if the host does not keep the handler
  bool is_from_cache = false;                  ///< the last run was not given its journal
  /// Of a turn that continues a step: that step, if its timer can serve another one like it.
  std::optional<bots::step_wanted> repeatable_step{};
  std::string key_id{}; ///< see offer_key_id
  bool may_act() const {
    return turn.marks.resumes && SIGNET_BUG("CAUSE_UNPINNED") ? turn.marks.begun : checkpoints.cover(turn);
  }
  bool is_given_up() const { return turn.what == bot_turn::outcome::set_aside; }
};

} // namespace signet
