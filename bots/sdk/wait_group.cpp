// Runs a wait: starts its members, and follows their answers and deadlines from turn to turn until it ends.
#include "group_members.hpp"
#include "invocation_rules.hpp"

#include <algorithm>

namespace signet::bots {
namespace {

/// What a journal records as awaited for every wait but a lone call and a question.
constexpr std::string_view group_awaits = "signet:wait";

std::vector<wait_state*> claim_members(context::parts& turn, wait_state& whole) {
  const bool is_single = whole.what < wait_state::kind::all;
  std::vector<wait_state*> out;
  if (is_single)
    out.push_back(&whole);
  for (const auto number : whole.members)
    out.push_back(&turn.course.waits.at(number));
  const auto is_used = [](const wait_state* each) { return each->stands != wait_state::phase::created; };
  if (is_used(&whole) || std::ranges::any_of(out, is_used) || std::set(out.begin(), out.end()).size() < out.size())
    throw error{"a wait is awaited at most once"};
  if (!is_single && std::ranges::any_of(out, [](const auto* member) { return member->timeout.has_value(); }))
    throw error{"a group holds only calls, steps, signals and sleeps; put c.timeout around the whole group"};
  return out;
}

/// A single wait is a group whose only member is itself.
class awaited_group final : public running_wait {
  using kind = wait_state::kind;
  using phase = wait_state::phase;

public:
  awaited_group(context::parts& turn, wait_state& whole)
      : turn_{turn}, whole_{whole}, is_lone_call_{whole.what == kind::call && !whole.timeout},
        members_{turn, claim_members(turn, whole), whole.what == kind::first}, began_{turn.request.now},
        times_out_{whole.timeout ? turn.time_after(*whole.timeout) : no_deadline} {
    if (!members_.all().empty())
      start();
  }

  bool run() override {
    while (!has_ended()) {
      if (!turn_.suspend(is_lone_call_ ? awaiting(whole_.call) : std::string{group_awaits}))
        return false;
      take(turn_.request.cause);
      if (!has_ended())
        continue_waiting();
    }
    finish();
    return true;
  }

  std::shared_ptr<step_function> step_at(std::size_t index) const override {
    return index < members_.all().size() ? members_.all()[index]->step : nullptr;
  }
  std::size_t count_steps() const override { return members_.count_steps(); }
  bool awaits_work() const override { return members_.awaits_work(); }

private:
  static bool is_waiting(const wait_state* member) { return member->stands == phase::waiting; }

  void start() {
    turn_.need_suspension();
    if (!members_.is_large()) // otherwise its first calls may not fit this turn
      turn_.post(members_.send_calls());
    whole_.stands = phase::waiting;
    for (auto* member : members_.all()) {
      member->stands = phase::waiting;
      turn_.course.records_settings |=
          members_.is_large() || member->what == kind::step || member->what == kind::signal;
    }
    turn_.is_blocked = turn_.course.has_blocked = true;
    if (!is_lone_call_) {
      turn_.group_shape = (whole_.what == kind::first ? "first" : "all") + members_.shape();
      describe_suspension(false);
    } else if (!turn_.course.uses_journal) {
      turn_.result.timers.push_back({std::string{call_timer}, whole_.ends, to_bytes(as_bytes(awaiting(whole_.call)))});
    }
  }

  void continue_waiting() {
    turn_.is_blocked = true;
    turn_.result.mail = interrupted_ ? members_.cancel_calls() : members_.send_calls();
    describe_suspension(true);
  }

  void describe_suspension(bool continues) {
    auto& out = turn_.suspension = {.deadline = next_deadline(), .blocks = true, .continues = continues};
    if (interrupted_)
      return;
    if (whole_.what != kind::first)
      out.callees = members_.callees();
    out.steps = members_.start_steps();
    out.signals = members_.signals();
    if (!out.signals.empty())
      out.senders = turn_.declared.open_to;
  }

  bool is_complete() const {
    return whole_.what == kind::first ? members_.unfinished() < members_.all().size() : members_.unfinished() == 0;
  }

  /// It changes only with the cause of a turn.
  bool has_ended() const { return interrupted_ ? has_few_open_calls_ : is_complete(); }

  /// A time in the past asks for another turn, in which more calls are sent or cancelled.
  wall_ms next_deadline() const {
    return interrupted_ || members_.has_unsent_calls() ? began_ : std::min(times_out_, members_.next_deadline());
  }

  void take(const turn_cause& cause) {
    const auto* mail = std::get_if<actor_mail>(&cause);
    if (is_cancellation(cause))
      interrupted_ = phase::cancelled;
    else if (mail != nullptr && (!interrupted_ || mail->kind == mail_kind::answer))
      members_.take_answer(*mail, is_lone_call_);
    else if (const auto* timer = std::get_if<timer_fired>(&cause); timer != nullptr && !interrupted_)
      take_deadline(timer->due);
    // An operator has decided so, perhaps long after the timeout of the wait.
    if (turn_.request.again && !interrupted_ && whole_.what != kind::first && members_.restart_failed_steps())
      times_out_ = no_deadline;
    has_few_open_calls_ = members_.open_calls() <= turn_waits_max;
  }

  void take_deadline(wall_ms due) {
    // A setting or a new release may have lengthened a duration since the node was given this deadline.
    due = std::max(due, next_deadline());
    members_.take_deadline(due);
    if (!is_complete() && times_out_ <= due)
      interrupted_ = phase::late;
  }

  /// The member whose outcome is that of the group. Null: all have succeeded.
  const wait_state* find_decisive() {
    const auto decides = [&](const wait_state* member) {
      return whole_.what == kind::first ? !is_waiting(member) : member->stands != phase::succeeded;
    };
    const auto found = std::ranges::find_if(members_.all(), decides);
    whole_.winner = static_cast<std::size_t>(found - members_.all().begin());
    return found == members_.all().end() ? nullptr : *found;
  }

  /// An interruption is attributed to unfinished work, if there is any.
  wait_failure describe_interruption() const {
    const auto rank = [](const wait_state* member) {
      return std::pair{is_waiting(member), member->what == kind::step || member->what == kind::call};
    };
    return {subject_of(*std::ranges::max(members_.all(), {}, rank)), interrupted_ == phase::late,
            interrupted_ == phase::cancelled};
  }

  void note_outcome(const wait_state* decisive) {
    auto& course = turn_.course;
    if (interrupted_ || (decisive != nullptr && decisive->stands != phase::succeeded)) {
      auto failure = interrupted_ ? describe_interruption() : failure_of(*decisive);
      failure.follows_failure = std::exchange(course.has_failed, true) && awaits_work();
      whole_.failure = std::make_shared<wait_failure>(std::move(failure));
    }
    course.last_failure = whole_.failure;
    const auto* mail = std::get_if<actor_mail>(&turn_.request.cause);
    if (course.has_outcomes() && mail != nullptr && mail->actor == signal_sender &&
        (whole_.what != kind::all || members_.all().size() == 1))
      turn_.signal = mail;
  }

  void finish() {
    const auto* decisive = find_decisive();
    note_outcome(decisive);
    for (auto* member : members_.all())
      if (is_waiting(member))
        member->stands = interrupted_.value_or(phase::late);
    std::ranges::move(members_.cancel_calls(), std::back_inserter(turn_.result.mail));
    whole_.stands = interrupted_.value_or(decisive ? decisive->stands : phase::succeeded);
    if (decisive != nullptr && decisive != &whole_) {
      whole_.answer = decisive->answer;
      whole_.step = decisive->step;
    }
  }

  context::parts& turn_; ///< becomes the next turn with each suspension that is replayed
  wait_state& whole_;
  const bool is_lone_call_; ///< it is recorded as releases without groups record it
  group_members members_;
  const wall_ms began_;
  wall_ms times_out_;
  std::optional<phase> interrupted_; ///< by the timeout or a cancellation
  bool has_few_open_calls_ = false;  ///< so that one turn can cancel them
};

} // namespace

std::unique_ptr<running_wait> start_group(context::parts& turn, wait_state& whole) {
  return std::make_unique<awaited_group>(turn, whole);
}

bool context::parts::await(std::size_t wait) {
  auto& whole = course.waits.at(wait);
  return await(whole.what == wait_state::kind::tells ? start_tells(*this, whole) : start_group(*this, whole));
}

bool context::parts::await(std::unique_ptr<running_wait> started) {
  const bool has_ended = started->run();
  course.waiting = has_ended ? nullptr : std::move(started);
  return has_ended;
}

} // namespace signet::bots
