// Verbs between actors: tell, call, and the answer.
#include "actor_rules.hpp"
#include "context_parts.hpp"

namespace signet::bots {
namespace {

actor_mail mail_to(const context::parts& from, std::string_view kind, const typed_key& key, const parcel& what) {
  from.need_actors();
  const auto end = kind.find('/');
  const auto bot = end == std::string_view::npos ? "" : kind.substr(0, end);
  return {.bot = std::string{bot == from.declared.whole->manifest.name ? "" : bot},
          .actor = std::string{kind.substr(end + 1)} + "/" + key.encoded(),
          .about = from.person(),
          .type = what.type,
          .body = what.body,
          .personal = what.personal};
}

void post(turn_result& result, actor_mail mail) {
  result.mail.push_back(std::move(mail));
  if (const auto excess = find_excess_of_actors(result)) {
    result.mail.pop_back();
    throw error{*excess};
  }
}

} // namespace

bool is_unawaited(const turn_request& request) {
  const auto* mail = std::get_if<actor_mail>(&request.cause);
  const auto* timer = std::get_if<timer_fired>(&request.cause);
  return (mail && mail->answers()) || (timer && timer->name == call_timer && request.contract == contract_of_actors &&
                                       names_callee(as_text(timer->payload)));
}

std::string awaiting(const actor_mail& call) { return call.bot + "/" + call.actor; }

const turn_cause& context::parts::cause() const { return course.request(course.caused_at).cause; }

bool context::parts::is_detached() const {
  const auto* mail = std::get_if<actor_mail>(&cause());
  return mail && !mail->personal && mail->about.is_zero();
}

const permalink& context::parts::person() const {
  static const permalink nobody;
  const auto* mail = std::get_if<actor_mail>(&cause());
  return request.actor.empty() ? request.user : mail ? mail->about : nobody;
}

void context::parts::need_actors() const {
  if (course.now.contract < contract_of_actors)
    throw error{"this node knows no actors, tables or requests; upgrade it"};
}

bool context::parts::answer(mail_kind kind, const parcel& what) {
  const auto* came = std::get_if<actor_mail>(&cause());
  if (!came || came->kind != mail_kind::call)
    return false;
  if (course.answered)
    throw error{"a call has one answer; to write to the person, use c.send(c.user(), …)"};
  post(result, {kind, came->bot, came->actor, came->call, {}, came->about, what.type, what.body, {}, came->personal});
  course.answered = true;
  return true;
}

const permalink& context::user() const {
  if (!parts_.request.actor.empty() && parts_.person().is_zero() && !parts_.is_detached())
    throw error{"no person is behind this turn of an actor"};
  return parts_.person();
}

typed_key context::key() const {
  const std::string_view name = parts_.request.actor;
  return name.empty() ? typed_key{user()} : typed_key::decode(name.substr(name.find('/') + 1));
}

void context::tell(std::string_view kind, const typed_key& key, const parcel& what) {
  post(parts_.result, mail_to(parts_, kind, key, what));
}

void context::prepare_call(std::string_view kind, const typed_key& key, const parcel& what, milliseconds within) {
  if (parts_.call)
    throw error{"one call at a time: co_await each at once"};
  auto& call = parts_.call.emplace(mail_to(parts_, kind, key, what));
  call.kind = mail_kind::call;
  call.call = parts_.request.number;
  call.deadline =
      wall_ms{value(parts_.request.now) + static_cast<std::uint64_t>(std::max(within, milliseconds{1}).count())};
}

bool context::is_answered() {
  const auto call = parts_.call.value();
  post(parts_.result, call);
  if (!parts_.course.uses_journal)
    parts_.result.timers.push_back({std::string{call_timer}, call.deadline, to_bytes(as_bytes(awaiting(call)))});
  return goes_on(awaiting(call));
}

std::string_view context::answered_text(std::string_view type) const {
  const auto* mail = std::get_if<actor_mail>(&parts_.request.cause);
  if (!mail)
    throw call_failed{"There was no answer in time.", true};
  if (mail->type.empty() || mail->kind == mail_kind::refusal)
    throw call_failed{mail->type.empty() ? "The answer was erased." : std::string{as_text(mail->body)}, false};
  if (mail->type != type)
    throw error{mail->actor + " has answered with " + mail->type + ", not with " + std::string{type}};
  return as_text(mail->body);
}

any_object& context::answered(const object_type& type) {
  auto object = read_object(as_bytes(answered_text(name_of(type))), type, content_type_json);
  if (!object)
    throw error{"the answer cannot be read as " + name_of(type)};
  return parts_.forgotten.emplace_back(*std::move(object));
}

} // namespace signet::bots
