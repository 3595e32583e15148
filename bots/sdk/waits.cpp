// Creates waits, and gives the handler their outcomes. wait_group.cpp runs them.
#include "context_parts.hpp"
#include "invocation_rules.hpp"
#include "json_fields.hpp"
#include "step_rules.hpp"
#include "turn_limits.hpp"

#include <algorithm>

namespace signet::bots {
namespace {

using phase = wait_state::phase;

void need_outcome(const wait_state& wait) {
  if (wait.stands == phase::created || wait.stands == phase::waiting)
    throw error{"a call has no outcome before it is awaited, alone or in a group"};
}

void add_wait(context::parts& turn, std::string_view function, wait_state wait) {
  turn.need_journal(function);
  turn.course.waits.push_back(std::move(wait));
}

bool is_given_up_step(const wait_state& wait) {
  return wait.stands == phase::refused && wait.step &&
         (wait.answer->type == step_failed_type || wait.answer->type == step_late_type);
}

call_failed exception_of(const wait_state& wait) {
  if (wait.stands == phase::late)
    return {"There was no answer in time.", true};
  if (wait.stands == phase::cancelled)
    return {std::string{cancelled_sentence}, false, true};
  const std::string text{as_text(wait.answer->body)};
  if (is_given_up_step(wait))
    return {"The step \"" + wait.step->name + "\" failed: " + text, wait.answer->type == step_late_type};
  return {wait.answer->type.empty() ? "The answer was erased." : text, false};
}

/// The wait for a person's answer to a question.
class awaited_answer final : public running_wait {
public:
  awaited_answer(context::parts& turn, std::string_view type) : turn_{turn}, type_{type} {}

  bool run() override {
    if (!turn_.suspend(type_))
      return false;
    auto& course = turn_.course;
    course.last_failure.reset();
    if (course.ends_call(course.at)) {
      course.last_failure = std::make_shared<wait_failure>(wait_failure{"a question"});
      course.has_failed = true;
    }
    return true;
  }

private:
  context::parts& turn_;
  std::string type_;
};

} // namespace

std::string subject_of(const wait_state& wait) {
  if (wait.step)
    return "the step \"" + wait.step->name + "\"";
  if (wait.what == wait_state::kind::call)
    return "the call of " + wait.call.type + " to " + wait.call.actor.substr(0, wait.call.actor.find('/'));
  return wait.what == wait_state::kind::signal ? "the signal " + wait.call.type : "a sleep";
}

wait_failure failure_of(const wait_state& wait) {
  return {subject_of(wait), wait.stands == phase::late || is_given_up_step(wait)};
}

void throw_failure_of(const wait_state& wait) {
  need_outcome(wait);
  if (wait.stands == phase::succeeded)
    return;
  auto failed = exception_of(wait);
  failed.origin = wait.failure ? wait.failure : std::make_shared<wait_failure>(failure_of(wait));
  throw call_failed{failed};
}

wait_handle::wait_handle(context& of) : of_{&of}, number_{of.parts_.course.waits.size() - 1} {}

bool wait_handle::await_ready() const { return of_->parts_.await(number_); }

void wait_handle::await_resume() const { throw_failure_of(of_->parts_.course.waits.at(number_)); }

bool wait_handle::was_answered() const {
  const auto& wait = of_->parts_.course.waits.at(number_);
  need_outcome(wait);
  return wait.stands == phase::succeeded;
}

std::string_view wait_handle::answered_text(std::string_view type) const {
  await_resume();
  const auto& wait = of_->parts_.course.waits.at(number_);
  const auto& mail = *wait.answer;
  if (wait.what == wait_state::kind::call && mail.type != type)
    throw error{mail.actor + " has answered with " + mail.type + ", not with " + std::string{type}};
  return as_text(mail.body);
}

any_object& wait_handle::answered_object(const object_type& type) const {
  need_no_step();
  auto object = read_object(as_bytes(answered_text(name_of(type))), type, content_type_json);
  if (!object && of_->parts_.course.waits.at(number_).what == wait_state::kind::signal)
    of_->refuse("What you have sent as " + name_of(type) + " cannot be read.");
  if (!object)
    throw error{"the answer cannot be read as " + name_of(type)};
  return of_->parts_.forgotten.emplace_back(*std::move(object));
}

std::size_t wait_handle::winner() const { return of_->parts_.course.waits.at(number_).winner; }

wait_handle context::sleep(milliseconds duration) {
  add_wait(parts_, "c.sleep", {wait_state::kind::sleep, duration});
  return wait_handle{*this};
}

void context::prepare_signal(std::string_view type) {
  if (parts_.request.actor.empty())
    throw error{"only an actor receives signals; in a conversation, use c.ask"};
  if (!is_utf8(type))
    throw error{"the type of a signal is not UTF-8"};
  add_wait(parts_, "c.signal", {wait_state::kind::signal, milliseconds::max(), {.type = std::string{type}}});
}

void context::prepare_group(bool needs_all, const std::vector<wait_handle>& members) {
  if (const auto limit = needs_all ? group_members_max : turn_waits_max; members.size() > limit)
    throw_excess("more than " + std::to_string(limit) + " waits in one group");
  if (members.empty() && !needs_all)
    throw error{"c.first needs at least one call or sleep"};
  wait_state group{needs_all ? wait_state::kind::all : wait_state::kind::first};
  for (const auto& member : members)
    group.members.push_back(member.number_);
  add_wait(parts_, needs_all ? "c.all" : "c.first", std::move(group));
}

void context::limit(const wait_handle& handle, milliseconds duration) {
  parts_.need_journal("c.timeout");
  auto& timeout = parts_.course.waits.at(handle.number_).timeout;
  timeout = std::min(duration, timeout.value_or(duration));
}

wait_handle context::prepare_question() {
  add_wait(parts_, "c.timeout", {wait_state::kind::question});
  return wait_handle{*this};
}

bool context::is_answered(std::string_view type, const std::optional<wait_handle>& timeout) {
  if (timeout) {
    auto& question = parts_.course.waits.at(timeout->number_);
    question.stands = phase::waiting;
    parts_.suspension.deadline = parts_.time_after(question.timeout.value());
  }
  return parts_.await(std::make_unique<awaited_answer>(parts_, type));
}

void context::need_answer() const {
  if (!std::holds_alternative<message_arrived>(parts_.request.cause))
    throw_failure_of({.stands = is_cancellation(parts_.request.cause) ? phase::cancelled : phase::late,
                      .failure = parts_.course.last_failure});
}

void context::parts::need_awaited() const {
  for (const auto& wait : course.waits)
    if (wait.stands == phase::created)
      throw error{wait.what == wait_state::kind::call
                      ? "a call without co_await; use c.tell() for what needs no answer"
                      : "a step, a signal, a sleep, a group or a timeout without co_await"};
}

} // namespace signet::bots
