#include "context_parts.hpp"
#include "json_fields.hpp"
#include "schedule_rules.hpp"
#include "signet/witness.hpp"
#include "turn_limits.hpp"

#include <algorithm>

namespace signet::bots {
namespace {

/// Checked where it is done, so that the error comes from the line that caused it.
template <class Item>
void add(turn_result& result, std::vector<Item>& to, Item item) {
  to.push_back(std::move(item));
  if (const auto excess = find_excess(result)) {
    to.pop_back();
    throw_excess(*excess);
  }
}

void need_timer_handler(const context::parts& turn, std::string_view name) {
  turn.need_writable("change a timer");
  if (!turn.declared.find_timer(name))
    throw error{"this bot has no on_timer for \"" + std::string{name} + "\""};
}

/// The node computes the times. The rule is checked here too, so that the handler can catch the error.
void repeat(context::parts& turn, std::string_view name, recurrence rule, std::string_view payload) {
  need_timer_handler(turn, name);
  try {
    check_schedule(rule, turn.request.now);
  } catch (const std::invalid_argument& why) {
    throw error{why.what()};
  }
  add(turn.result, turn.result.timers, timer_change{std::string{name}, std::nullopt, to_bytes(as_bytes(payload)), std::move(rule)});
}

} // namespace

context::parts::parts(const program::parts& of, const turn_request& asked, bots::course& within, const outside_world& around)
  : declared{of}, request{asked}, course{within}, outside{around}, random{asked.seed} {
  result.id = asked.id;
  result.outside = asked.outside;
}

context::~context() = default;

const permalink& context::bot() const { return parts_.request.bot; }
time_point context::now() const { return time_point{milliseconds{value(parts_.request.now)}}; }
randomness& context::random() {
  need_no_step();
  return parts_.random;
}

const message_arrived& context::message() const {
  if (const auto* message = std::get_if<message_arrived>(&parts_.cause()))
    return *message;
  throw error{"no message is the cause of this turn"};
}

const timer_fired& context::timer() const {
  if (const auto* timer = std::get_if<timer_fired>(&parts_.cause()))
    return *timer;
  throw error{"no timer is the cause of this turn"};
}

const message_sealed& context::sealed() const {
  if (const auto* sealed = std::get_if<message_sealed>(&parts_.cause()))
    return *sealed;
  throw error{"no seal is the cause of this turn"};
}

std::string_view context::text() const {
  if (const auto* timer = std::get_if<timer_fired>(&parts_.cause()))
    return as_text(timer->payload);
  if (const auto* mail = std::get_if<actor_mail>(&parts_.cause()))
    return as_text(parts_.body_of(*mail));
  return as_text(message().body);
}

void context::reply(std::string_view text) {
  if (!parts_.answer(mail_kind::answer, text))
    send(user(), text);
}

void context::send(const permalink& to, std::string_view text) {
  outgoing message;
  message.to = to;
  message.body = to_bytes(as_bytes(text));
  if (const auto* came = std::get_if<message_arrived>(&parts_.cause()); came && to == user()) {
    message.thread = came->thread;
    message.reply_to = came->link;
  }
  send(std::move(message));
}

void context::send(outgoing message) {
  parts_.need_writable("send or seal a message");
  if (message.to.is_zero() && parts_.is_detached())
    return;
  if (message.to.is_zero())
    throw error{"a message to nobody"};
  if (const auto* mail = std::get_if<actor_mail>(&parts_.cause()); mail && message.to == mail->about && message.reply_to.is_zero())
    message.reply_to = mail->reply_to;
  add(parts_.result, parts_.result.messages, std::move(message));
}

void context::send_to_many(std::vector<permalink> people, const parcel& what) {
  need_no_step();
  std::ranges::sort(people);
  people.erase(std::unique(people.begin(), people.end()), people.end());
  if (!people.empty())
    send({to_many, what.type, std::string{what.type == "text" ? "" : content_type_json}, what.body, {}, {}, std::move(people)});
}

void context::refuse(std::string_view sentence) {
  need_no_step();
  parts_.refused = parts_.course.has_failed = true;
  parts_.sentence = sentence;
  throw input_refused{parts_.sentence};
}

void context::seal(const link& message) {
  const auto* came = std::get_if<message_arrived>(&parts_.request.cause);
  if (!came || came->link != message)
    throw error{"only the message that came can be sealed by its link; for one that is sent, see seal_sent()"};
  ask_for_seal(0);
}
void context::seal_sent() {
  if (parts_.result.messages.empty())
    throw error{"a seal for the message sent last, and none was sent"};
  ask_for_seal(static_cast<std::uint32_t>(parts_.result.messages.size()));
}
void context::ask_for_seal(std::uint32_t of) {
  need_no_step();
  if (!parts_.declared.sealed)
    throw error{"this bot has no on_sealed"};
  auto& asked = parts_.result.seals;
  if (std::find(asked.begin(), asked.end(), of) == asked.end())
    asked.push_back(of);
}

void context::send_seal(const permalink& to) {
  outgoing message;
  message.to = to;
  message.type = "Seal";
  message.content_type = "application/json";
  message.body = to_bytes(as_bytes(sealed().seal));
  send(std::move(message));
}

void context::remind(std::string_view name, time_point at, std::string_view payload) {
  need_timer_handler(parts_, name);
  const auto due = std::max<std::int64_t>(at.time_since_epoch().count(), 1);
  add(parts_.result, parts_.result.timers,
      timer_change{std::string{name}, wall_ms{static_cast<std::uint64_t>(due)}, to_bytes(as_bytes(payload))});
}

void context::every(std::string_view name, milliseconds interval, std::string_view payload) {
  need_no_step();
  repeat(parts_, name, {value(parts_.time_after(interval)) - value(parts_.request.now)}, payload);
}

void context::cron(std::string_view name, std::string_view rule, std::string_view zone, std::string_view payload) {
  need_no_step();
  if (rule.empty() || !is_utf8(rule) || !is_utf8(zone))
    throw error{"the cron rule is empty, or the rule or its zone is not UTF-8"};
  repeat(parts_, name, {0, std::string{rule}, std::string{zone}}, payload);
}

void context::cancel(std::string_view name) {
  parts_.need_writable("change a timer");
  add(parts_.result, parts_.result.timers, timer_change{std::string{name}, std::nullopt, {}});
}

void context::parts::note_outside_call(std::string_view name) {
  need_writable("run an effect, a request or a query");
  need_no_running_effect();
  if (lacks_input() || final_error)
    throw input_lacking{};
  if (std::find(outside_asked.begin(), outside_asked.end(), name) != outside_asked.end())
    throw error{"two outside calls of one name in one turn: the second would get the answer of the first"};
  outside_asked.emplace_back(name);
}

std::string context::config(std::string_view name, std::optional<std::string_view> usual) const {
  auto& course = parts_.course;
  std::optional<std::string> found;
  if (is_in_step() || parts_.running_effect) {
    found = find_setting(is_in_step() ? request_of_step() : course.now, name);
  } else {
    course.has_read_settings = true;
    found = course.settings.read(course, name);
    if (!found && !usual)
      found = course.settings.read_current(course.now, name);
  }
  if (found)
    return *found;
  if (!usual)
    throw error{"a setting is missing: signet bot config " + parts_.declared.whole->manifest.name + " " + std::string{name} + "=VALUE"};
  return std::string{*usual};
}

void context::attempts(std::uint32_t max) {
  if (max < 1 || max > 100)
    throw error{"attempts are 1 to 100"};
  parts_.course.attempts = max;
}

void context::retry_for(milliseconds outage) { parts_.course.retry = outage; }

const std::string& context::failure() const {
  if (!parts_.request.given_up)
    throw error{"nothing was given up: failure() is for on_dead_letter"};
  return *parts_.request.given_up;
}

} // namespace signet::bots
