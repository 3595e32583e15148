// Handlers that wait for answers. Each turn runs them from the beginning; here they are led from one turn of the past to the next,
// until they are where something new has happened.
#include "context_parts.hpp"
#include "objects.hpp"

#include <algorithm>

namespace signet::bots {

course::course(const turn_request& request) : now{request}, past{find_past(request)}, at{request.given_up ? past.size() : 0} {}

bool context::goes_on(std::string_view awaited) {
  auto& course = parts_.course;
  if (course.is_now()) {
    if (course.now.given_up || (!course.now.actor.empty() && !parts_.call))
      throw error{course.now.given_up ? "on_dead_letter cannot wait" : "an actor cannot wait for a person; ask in the conversation"};
    course.awaited = awaited;
    return false;
  }
  if (course.past[course.at].awaited != awaited)
    throw error{"it asks for " + std::string{awaited}};
  parts next{parts_.declared, course.request(course.at + 1), course, parts_.outside};
  auto state = parts_.state ? to_canonical(*parts_.state) : bytes{};
  auto rows = parts_.changed_rows();
  course.done.push_back({std::move(parts_), std::move(state), std::move(rows)});
  ++course.at;
  static_assert(std::is_nothrow_move_constructible_v<parts>);
  std::destroy_at(&parts_);
  std::construct_at(&parts_, std::move(next));
  return true;
}

bool course::wrote_too_late() const {
  return std::any_of(done.begin(), done.end(), [](const auto& turn) {
    return (turn.parts.state && to_canonical(*turn.parts.state) != turn.state) || turn.parts.changed_rows() != turn.rows;
  });
}

} // namespace signet::bots
