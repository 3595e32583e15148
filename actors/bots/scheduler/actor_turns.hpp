#pragma once
// Mail and rows on their way between a program and the log.

#include "actors/bots/records/delayed_tells.hpp"
#include "actors/bots/records/mail_content.hpp"
#include "actors/bots/scheduler/conversation_queue.hpp"
#include "storage/tables/tables.hpp"

namespace signet {

bot_party read_party(const storage::read_txn& txn, const permalink& bot, const permalink& user);
inline std::string name_as_actor(const std::string& actor, const permalink& user) {
  return actor.empty() ? actor_of_user(user) : actor;
}

// As a program of `bot` sees them.
bots::actor_mail arrived_mail(const storage::read_txn& txn, const storage::mail_key& key, const storage::mail_row& mail,
                              mail_content content);
bots::actor_mail sent_mail(const storage::read_txn& txn, const permalink& bot, const bot_mail& mail);
/// Impersonal mail loses a person who was erased.
bots::actor_mail without_erased_person(const storage::read_txn& txn, bots::actor_mail mail);
bots::table_row seen_row(bot_row_change row);

/// The outage of a turn that waits for the files of this node, or for its queries.
inline constexpr std::string_view files_outage = "files", queries_outage = "queries";
/// Whether an effect or a request of this turn has been answered.
bool has_acted_outside(const bot_turn& turn);
/// Whether the handler waits for the answer to a question, which does not block its conversation.
bool asks_person(const bots::turn_result& result);
/// Adds a refusal that no handler has made. `is_failure`: a client is to see it as a failure of the bot.
void refuse_caller(scheduler_context& context, const bots::actor_mail& call, std::string_view sentence, bot_turn& turn,
                   bool is_failure = false);
/// Of the payload of timers::question_timeout or timers::cancellation.
std::uint64_t number_in(bytes_view payload);
/// Such a cause resumes a handler only as a signal.
inline bool is_tell_or_call(const bot_cause& cause) {
  return (cause.what == bot_cause::kind::mail && !cause.mail.answers) || cause.timer.is<timers::delayed_tell>();
}
/// Whether this cause resumes a wait, although it is not the timer for the deadline. Its turn must remove that timer.
inline bool interrupts_wait(const bot_cause& cause) {
  return cause.mail.answers || cause.timer.is<timers::cancellation>() || cause.timer.is_of_step() ||
         is_tell_or_call(cause);
}

/// Adds a range to those that the turn has read, or says which limit that exceeds.
std::optional<std::string> read_rows(const row_scan& rows, const bots::rows_wanted& wanted,
                                     std::vector<bots::row_range>& into);

/// Why the node does not take a result.
struct result_refusal {
  std::string error;
  bool exceeds_limit = false; ///< so another attempt would fail too
};
/// Puts all that a result brings about into `turn`, but the bodies of its messages.
std::optional<result_refusal> take_result(scheduler_context& context, conversation_queue& queue,
                                          const turn_in_progress& of, const bots::turn_result& result, bot_turn& turn);

} // namespace signet
