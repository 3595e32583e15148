#include "actors/bots/scheduler/callers.hpp"

#include "actors/bots/scheduler/client_requests.hpp"
#include "invocation_rules.hpp"
#include "storage/views/actors.hpp"
#include "storage/views/erased.hpp"

namespace signet {

std::optional<bots::actor_mail> find_caller(const turn_inputs& inputs) {
  if (const auto* came = std::get_if<bots::actor_mail>(&inputs.content.what);
      came != nullptr && came->kind == bots::mail_kind::call)
    return *came;
  const auto& origin = inputs.journal.origin;
  const bool is_open = origin && origin->mail.kind == bots::mail_kind::call && !origin->was_answered;
  return is_open ? std::optional{origin->mail} : std::nullopt;
}

open_call open_call_of(scheduler_context& context, const bots::actor_mail& call) {
  const auto bot =
      call.bot.empty() ? context.standing.id : context.reads.bot_named(call.bot).value_or(bot_standing{}).id;
  return {bot, id_of_actor(call.actor), call.call};
}

bool answers_call(const bots::actor_mail& mail, const bots::actor_mail& call) {
  return mail.answers() && !mail.cancels && mail.call == call.call && mail.bot == call.bot && mail.actor == call.actor;
}

bool answers_call(const bot_mail& mail, const open_call& call) {
  return mail.head.answers() && mail.head.call == call.number && mail.bot == call.bot &&
         id_of_actor(mail.actor) == call.actor;
}

bool is_call_awaited(const storage::read_txn& txn, const open_call& call) {
  if (is_call_of_client(call.number))
    return !storage::is_erased(txn, call.actor);
  const auto caller = storage::read_open_work(txn, call.bot, call.actor).suspended;
  if (!caller || !caller->calls)
    return false;
  const auto made_in = bots::turn_of_call(call.number);
  if (caller->steps == 0) // its program keeps no journal
    return caller->id == made_in;
  const auto last = find_journal_entry(caller->id, caller->steps - 1, [&](const std::string& from, const auto& visit) {
    storage::scan_actor_rows(txn, {call.bot, call.actor, from}, visit);
  });
  return last && last->wait_turn == made_in;
}

} // namespace signet
