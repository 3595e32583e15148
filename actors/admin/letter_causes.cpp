#include "actors/admin/letter_causes.hpp"

#include "actors/admin/invocation_details.hpp"
#include "actors/admin/letter_orders.hpp"
#include "actors/bots/records/step_timers.hpp"
#include "actors/bots/scheduler/actor_turns.hpp"
#include "actors/tracing/traced_turns.hpp"
#include "storage/views/actors.hpp"

namespace signet {

std::string describe_cause_of_letter(const storage::read_txn& txn, const permalink& bot,
                                     const storage::dead_letter_found& letter) {
  const auto& cause = letter.row.cause;
  switch (cause.what) {
    case bot_cause::kind::message: return value(cause.position) == 0 ? "" : "message " + to_string(cause.position);
    case bot_cause::kind::sealed: return "seal";
    case bot_cause::kind::online:
    case bot_cause::kind::offline: return "change of presence";
    case bot_cause::kind::timer: break;
    case bot_cause::kind::mail: {
      const auto mail = storage::get<storage::table::mail>(txn, {bot, cause.mail});
      return mail ? describe_mail(arrived_mail(txn, {bot, cause.mail}, *mail, decode_mail(mail->content))) : "mail";
    }
  }
  if (!cause.timer.is<timers::step_attempt>())
    return label_of_timer(cause.timer);
  const auto waiting = storage::read_open_work(txn, bot, letter.row.user).suspended;
  const auto rows = [&](const std::string& from, const auto& visit) {
    storage::scan_actor_rows(txn, {bot, letter.row.user, from}, visit);
  };
  const auto note = waiting && is_step_awaited(txn, bot, letter.row)
                        ? find_note_of_awaited_step(cause.timer, *waiting, rows)
                        : step_note{};
  return note.name.empty() ? "step" : "step " + note.name;
}

} // namespace signet
