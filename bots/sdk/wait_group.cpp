// Runs a wait: starts its calls and sleeps, and follows their answers and deadlines from turn to turn until it ends.
#include "context_parts.hpp"
#include "invocation_rules.hpp"

#include <algorithm>

namespace signet::bots {
namespace {

/// What a journal records as awaited for every wait but a lone call and a question.
constexpr std::string_view group_awaits = "signet:wait";

/// A single call or sleep is a group whose only member is itself.
class awaited_group {
  using kind = wait_state::kind;
  using phase = wait_state::phase;

public:
  awaited_group(context::parts& turn, wait_state& whole)
      : turn_{turn}, whole_{whole}, is_lone_call_{whole.what == kind::call && !whole.timeout} {
    if (is_single())
      members_.push_back(&whole);
    for (const auto number : whole.members)
      members_.push_back(&turn.course.waits.at(number));
  }

  /// False: the handler suspends.
  bool run() {
    start();
    for (bool continues = false; !has_ended(); continues = true) {
      if (!suspend(continues))
        return false;
      take(turn_.request.cause);
    }
    finish();
    return true;
  }

private:
  static bool is_waiting(const wait_state* member) { return member->stands == phase::waiting; }
  bool is_single() const { return whole_.what == kind::call || whole_.what == kind::sleep; }

  void check_members() const {
    const auto is_used = [&](const wait_state* member) {
      return member->stands != phase::created || std::ranges::count(members_, member) > 1;
    };
    if (whole_.stands != phase::created || std::ranges::any_of(members_, is_used))
      throw error{"a wait is awaited at most once"};
    if (!is_single() && std::ranges::any_of(members_, [](const auto* member) { return member->timeout.has_value(); }))
      throw error{"a group holds only calls and sleeps; put c.timeout around the whole group"};
  }

  void start() {
    check_members();
    if (members_.empty())
      return;
    std::vector<actor_mail> calls;
    for (std::size_t index = 0; index < members_.size(); ++index) {
      auto& member = *members_[index];
      member.ends = turn_.time_after(member.duration);
      if (member.what != kind::call)
        continue;
      member.call.call =
          turn_.request.number + index * call_member_step + (whole_.what == kind::first ? call_is_optional : 0);
      member.call.deadline = member.ends;
      calls.push_back(member.call);
    }
    turn_.need_suspension();
    turn_.post(std::move(calls));
    whole_.stands = phase::waiting;
    for (auto* member : members_)
      member->stands = phase::waiting;
    if (whole_.timeout)
      times_out_ = turn_.time_after(*whole_.timeout);
  }

  bool has_ended() const {
    return interrupted_ || (whole_.what == kind::first ? !std::ranges::all_of(members_, is_waiting)
                                                       : std::ranges::none_of(members_, is_waiting));
  }

  wall_ms next_deadline() const {
    auto earliest = times_out_;
    for (const auto* member : members_)
      if (is_waiting(member))
        earliest = std::min(member->ends, earliest.value_or(member->ends));
    return earliest.value();
  }

  std::string shape() const {
    std::string out = whole_.what == kind::first ? "first" : "all";
    for (const auto* member : members_)
      out += member->what == kind::call ? " call" : " sleep";
    return out;
  }

  bool suspend(bool continues) {
    turn_.is_blocked = true;
    if (is_lone_call_) {
      const auto callee = awaiting(whole_.call);
      if (!turn_.course.uses_journal)
        turn_.result.timers.push_back({std::string{call_timer}, whole_.ends, to_bytes(as_bytes(callee))});
      return turn_.suspend(callee);
    }
    turn_.group_shape = shape();
    turn_.suspension = {.deadline = next_deadline(), .blocks = true, .continues = continues};
    for (const auto* member : members_)
      if (member->what == kind::call && is_waiting(member) && whole_.what != kind::first)
        turn_.suspension.callees.push_back(awaiting(member->call));
    return turn_.suspend(group_awaits);
  }

  void take(const turn_cause& cause) {
    if (is_cancellation(cause))
      interrupted_ = phase::cancelled;
    else if (const auto* mail = std::get_if<actor_mail>(&cause))
      take_answer(*mail);
    else if (const auto* timer = std::get_if<timer_fired>(&cause))
      take_deadline(timer->due);
  }

  void take_answer(const actor_mail& mail) {
    for (auto* member : members_)
      if (member->what == kind::call && (is_lone_call_ || member->call.call == mail.call)) {
        member->answer = &mail;
        member->stands = mail.kind == mail_kind::answer && !mail.type.empty() ? phase::succeeded : phase::refused;
      }
  }

  void take_deadline(wall_ms due) {
    // A setting or a new release may have lengthened a duration since the node was given this deadline.
    due = std::max(due, next_deadline());
    for (auto* member : members_)
      if (is_waiting(member) && member->ends <= due)
        member->stands = member->what == kind::call ? phase::late : phase::succeeded;
    if (!has_ended() && times_out_ && *times_out_ <= due)
      interrupted_ = phase::late;
  }

  /// The member whose outcome is that of the group. Null: all have succeeded.
  const wait_state* find_decisive() {
    const auto decides = [&](const wait_state* member) {
      return whole_.what == kind::first ? !is_waiting(member) : member->stands != phase::succeeded;
    };
    const auto found = std::ranges::find_if(members_, decides);
    whole_.winner = static_cast<std::size_t>(found - members_.begin());
    return found == members_.end() ? nullptr : *found;
  }

  void finish() {
    const auto* decisive = find_decisive();
    for (auto* member : members_) {
      if (!is_waiting(member))
        continue;
      member->stands = interrupted_.value_or(phase::late);
      if (member->what == kind::call)
        turn_.result.mail.push_back(cancellation_to(member->call, member->call.call));
    }
    whole_.stands = interrupted_.value_or(decisive ? decisive->stands : phase::succeeded);
    if (decisive != nullptr)
      whole_.answer = decisive->answer;
  }

  context::parts& turn_; ///< becomes the next turn with each suspension that is replayed
  wait_state& whole_;
  const bool is_lone_call_; ///< it is recorded as releases without groups record it
  std::vector<wait_state*> members_;
  std::optional<wall_ms> times_out_;
  std::optional<phase> interrupted_; ///< by the timeout or a cancellation
};

} // namespace

bool context::parts::await(std::size_t wait) { return awaited_group{*this, course.waits.at(wait)}.run(); }

} // namespace signet::bots
