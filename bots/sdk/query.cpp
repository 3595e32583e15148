// Runs the read-only handler of a query.
#include "diagnostics.hpp"

#include <algorithm>

namespace signet::bots {
namespace {

/// Other functions of the context fail at once in a query.
void need_no_changes(const context::parts& turn) {
  if (!turn.course.waits.empty())
    turn.need_writable("tell, call, cancel or wait");
  if (turn.result.http)
    turn.need_writable("use files or objects");
  if (turn.has_changed_state() || !turn.changed_rows().empty())
    turn.need_writable("change state or rows");
}

void run_query_handler(context::parts& turn) {
  const auto found = turn.declared.queries.find(turn.request.query);
  if (found == turn.declared.queries.end())
    throw error{(turn.request.actor.empty() ? "this bot" : "the kind " + turn.declared.manifest.name) +
                " has no on_query for \"" + turn.request.query + "\""};
  const print_scope prints{turn};
  context c{turn};
  try {
    found->second(c);
  } catch (const call_failed& why) {
    turn.refused = true;
    turn.sentence = why.what();
  } catch (...) {
    if (!turn.refused && !turn.lacks_input())
      throw;
  }
}

} // namespace

turn_result run_query(context::parts& turn) {
  turn_result out;
  out.id = turn.request.id;
  try {
    run_query_handler(turn);
    if (!turn.result.read) {
      need_no_changes(turn);
      if (turn.refused) {
        turn.result.mail.clear();
        turn.course.answered = false;
        turn.answer(mail_kind::refusal, turn.sentence);
      } else if (!turn.course.answered) {
        throw error{"the query handler ended without a reply; end it with c.reply or c.refuse"};
      }
      out.mail = std::move(turn.result.mail);
    }
    out.read = std::move(turn.result.read);
  } catch (...) {
    out.error = describe_failure(std::current_exception());
    out.trace = trace_of_failure(turn.request, std::current_exception());
  }
  return out;
}

} // namespace signet::bots
