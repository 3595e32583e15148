// Handlers that wait for answers. Each turn runs them from the beginning; here they are led from one turn of the past to the next,
// until they are where something new has happened.
#include "context_parts.hpp"
#include "objects.hpp"

#include <algorithm>

namespace signet::bots {

namespace {

/// The state at the end of a turn that waits for calls or sleeps. No other handler runs meanwhile, so the next turn begins with it.
std::optional<state_value> state_after(const context::parts& turn, bool had_state) {
  if (turn.state)
    return keep(*turn.state, turn.state_type);
  return turn.forgot ? state_value{} : had_state ? std::optional{turn.request.state} : std::nullopt;
}

/// Replaces the turn in place, because the context refers to it.
void begin_next_turn(context::parts& turn) {
  auto& course = turn.course;
  context::parts next{turn.declared, course.request(course.at + 1), course, turn.outside};
  auto state = turn.state ? to_canonical(*turn.state) : bytes{};
  auto rows = turn.changed_rows();
  const bool has_replied = std::ranges::count(turn.result.messages, turn.person(), &outgoing::to) > 0;
  // The answer to a question is awaited like a new message.
  course.has_replied_to_person = turn.is_blocked && (course.has_replied_to_person || has_replied);
  if (!turn.suspension.continues)  // otherwise no code of the handler has run
    course.done.push_back({std::move(turn), std::move(state), std::move(rows)});
  if (auto& ended = course.past[course.at]; course.uses_journal)  // thousands of turns must not each hold a copy
    (ended.live ? *ended.live : ended.request).state = {};
  if (!course.ends_call(++course.at))
    course.caused_at = course.at;
  static_assert(std::is_nothrow_move_constructible_v<context::parts>);
  std::destroy_at(&turn);
  std::construct_at(&turn, std::move(next));
}

// Stored data: dialogues that programs of 0.1.0 and 0.2.0 have suspended in the state. They stay there until they end.
std::deque<past_turn> read_past(const turn_request& request) {
  auto turns = request.journal.empty() ? find_past(request) : read_journal(request);
  return {std::make_move_iterator(turns.begin()), std::make_move_iterator(turns.end())};
}

} // namespace

course::course(const turn_request& request)
  : now{request}, past{read_past(request)},
    uses_journal{past.size() == request.journal.size()}, at{request.given_up ? past.size() : 0} {
  for (caused_at = at; ends_call(caused_at);)
    --caused_at;
  find_moves(0);
}

void context::parts::need_suspension() const {
  need_writable("tell, call, cancel or wait");
  if (course.now.given_up)
    throw error{"on_dead_letter cannot wait"};
}

bool context::parts::suspend(std::string_view awaited) {
  if (course.is_now()) {
    need_suspension();
    if (!course.now.actor.empty() && !is_blocked)
      throw error{"an actor cannot wait for a person; ask in the conversation"};
    course.awaited = awaited;
    return false;
  }
  if (course.past[course.at].awaited != awaited)
    throw error{"it asks for " + std::string{awaited}};
  if (course.uses_journal) {
    course.has_lacked_rows = course.has_lacked_rows || course.past[course.at].lacks_rows;
    if (!course.past[course.at].is_checked)
      check_fingerprint(*this, course.past[course.at]);
    course.past[course.at].is_checked = true;
    if (course.now.step && course.at + 1 == course.past.size()) {  // the step belongs to this wait
      course.awaited = awaited;
      return false;
    }
    course.known_state = is_blocked ? state_after(*this, course.past[course.at].saw_state) : std::nullopt;
    if (const auto after = course.at + 1; after < course.past.size() && !course.past[after].saw_state && course.known_state) {
      course.past[after].request.state = *course.known_state;
      course.past[after].saw_state = true;
    }
  }
  begin_next_turn(*this);
  return true;
}

bool course::wrote_too_late() const {
  constexpr std::size_t checked_each_turn_max = 64;  // with more, only the last turn checks, which keeps the cost linear
  if (uses_journal && !awaited.empty() && done.size() > checked_each_turn_max)
    return false;
  return std::any_of(done.begin(), done.end(), [](const auto& turn) {
    return (turn.parts.state && to_canonical(*turn.parts.state) != turn.state) || turn.parts.changed_rows() != turn.rows;
  });
}

} // namespace signet::bots
