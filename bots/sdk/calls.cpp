// Verbs between actors: tell, call, and the answer.
#include "actor_rules.hpp"
#include "context_parts.hpp"
#include "turn_limits.hpp"

namespace signet::bots {
namespace {

/// The message of the person that has caused this work; zero: none.
link origin_of(const context::parts& turn) {
  const auto* message = std::get_if<message_arrived>(&turn.cause());
  const auto* mail = std::get_if<actor_mail>(&turn.cause());
  return message ? message->link : mail ? mail->reply_to : link{};
}

} // namespace

actor_mail mail_to(const context::parts& from, std::string_view kind, const typed_key& key, const parcel& what) {
  need_no_step();
  const auto end = kind.find('/');
  const auto bot = end == std::string_view::npos ? "" : kind.substr(0, end);
  const auto about = what.about.is_zero() || from.request.actor.empty() ? from.person() : what.about;
  return {.bot = std::string{bot == from.declared.whole->manifest.name ? "" : bot},
          .actor = std::string{kind.substr(end + 1)} + "/" + key.encoded(),
          .about = about,
          .type = what.type,
          .body = what.body,
          .personal = what.personal,
          .reply_to = what.personal && about == from.person() ? origin_of(from) : link{}};
}

actor_mail cancellation_to(const actor_mail& sent, std::uint64_t call) {
  return {
      .kind = mail_kind::refusal, .bot = sent.bot, .actor = sent.actor, .call = call, .type = "text", .cancels = true};
}

bool is_answer(const turn_cause& cause) {
  const auto* mail = std::get_if<actor_mail>(&cause);
  return mail && mail->answers();
}

bool is_cancellation(const turn_cause& cause) {
  const auto* mail = std::get_if<actor_mail>(&cause);
  return mail && mail->cancels;
}

void context::parts::post(std::vector<actor_mail> mail) {
  need_writable("tell, call, cancel or wait");
  const auto before = result.mail.size();
  std::ranges::move(mail, std::back_inserter(result.mail));
  if (const auto excess = find_excess_of_actors(result)) {
    result.mail.resize(before);
    throw_excess(*excess);
  }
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
  return request.actor.empty() && request.query.empty() ? request.user : mail ? mail->about : nobody;
}

void context::parts::need_journal(std::string_view function) const {
  need_no_step();
  if (!course.uses_journal)
    throw error{std::string{function} + " needs a journal, and this invocation began without one before the upgrade"};
}

void context::parts::need_writable(std::string_view action) const {
  need_no_step();
  if (!request.query.empty())
    throw error{"a query is read-only: it cannot " + std::string{action}};
}

wall_ms context::parts::time_after(milliseconds duration) const {
  constexpr std::uint64_t latest = (std::uint64_t{1} << 53) - 1;
  const auto after = static_cast<std::uint64_t>(std::max(duration, milliseconds{}).count());
  return wall_ms{std::min(value(request.now) + after, latest)};
}

bool context::parts::answer(mail_kind kind, const parcel& what) {
  const auto* came = std::get_if<actor_mail>(&cause());
  if (!came || came->kind != mail_kind::call)
    return false;
  if (course.answered) {
    need_writable("reply twice");
    throw error{"a call has one answer; to write to the person, use c.send(c.user(), …)"};
  }
  actor_mail mail{kind, came->bot, came->actor, came->call, {}, came->about, what.type, what.body, {}, came->personal};
  if (request.query.empty())
    post({std::move(mail)});
  else if (what.body.size() <= mail_bytes_max)
    result.mail.push_back(std::move(mail));
  else
    throw_excess("more than " + std::to_string(mail_bytes_max) + " bytes in the reply to a query");
  course.answered = has_answered = true;
  return true;
}

void context::check_returned_value() const {
  const auto* mail = std::get_if<actor_mail>(&parts_.cause());
  const bool is_unanswered = mail && mail->kind == mail_kind::call && !parts_.course.answered;
  if (is_unanswered && parts_.request.query.empty() && !parts_.request.given_up)
    throw error{"the handler of " + mail->type + " in the kind " + parts_.declared.manifest.name +
                " returned a value, which its caller does not receive; pass it to c.reply, or return nothing"};
}

const permalink& context::user() const {
  if (!parts_.request.actor.empty() && parts_.request.query.empty() && parts_.person().is_zero() &&
      !parts_.is_detached())
    throw error{"no person is behind this turn of an actor, so c.reply has no recipient; use c.send"};
  return parts_.person();
}

typed_key context::key() const {
  const std::string_view name = parts_.request.actor;
  return name.empty() ? typed_key{parts_.request.user} : typed_key::decode(name.substr(name.find('/') + 1));
}

void context::tell(std::string_view kind, const typed_key& key, const parcel& what) {
  parts_.post({mail_to(parts_, kind, key, what)});
}

void context::tell(std::string_view kind, const typed_key& key, const parcel& what, milliseconds after) {
  auto mail = mail_to(parts_, kind, key, what);
  mail.due = parts_.time_after(after);
  parts_.post({std::move(mail)});
}

void context::cancel(std::string_view kind, const typed_key& key) {
  parts_.post({cancellation_to(mail_to(parts_, kind, key, ""), 0)});
}

void context::prepare_call(std::string_view kind, const typed_key& key, const parcel& what, milliseconds within) {
  auto& waits = parts_.course.waits;
  if (!parts_.course.uses_journal && !waits.empty() && waits.back().stands == wait_state::phase::created)
    throw error{
        "one call at a time: co_await each at once. More needs a journal, and this invocation began without one"};
  auto call = mail_to(parts_, kind, key, what);
  call.kind = mail_kind::call;
  turn_result alone; // a large group sends it in a later turn, where the handler could not catch the error
  alone.mail.push_back(std::move(call));
  need_within_limits(alone);
  waits.push_back({wait_state::kind::call, std::max(within, milliseconds{1}), std::move(alone.mail.front())});
}

} // namespace signet::bots
