#include "actors/bots/scheduler/client_replies.hpp"

#include "actors/bots/records/client_calls.hpp"
#include "actors/bots/records/mail_content.hpp"
#include "actors/bots/records/operator_calls.hpp"
#include "actors/bots/scheduler/client_requests.hpp"
#include "actors/bots/scheduler/turn_judge.hpp"
#include "messages/entries/actor_request.hpp"
#include "messages/entries/subjects.hpp"
#include "storage/views/level.hpp"

namespace signet {
namespace {

constexpr std::uint64_t late_refusal_ms = 1'000;

struct refusal_body {
  std::string sentence{};
  SIGNET_JSON_FIELDS(sentence)
};

bots::outgoing message_to_client(const permalink& to, std::string_view type, bytes_view body, const link& request) {
  return {to, std::string{type}, type == "text" ? "" : "application/json", to_bytes(body), {}, request};
}

/// An operator learns of an answer by the turn that receives it.
bool is_answer_to_client(const scheduler_context& context, const bot_mail& mail) {
  return mail.head.answers() && is_call_of_client(mail.head.call) && mail.bot == context.standing.id &&
         mail.actor.starts_with("user/") && id_of_actor(mail.actor) != operator_caller();
}

bool is_affected_by_erasure(bot_reads& reads, const permalink& who) {
  return !who.is_zero() && (reads.is_erased(who) || reads.is_being_erased(who));
}

bool has_room_for_reply(const bot_turn& turn, const std::vector<bots::outgoing>& messages, const bot_mail& answer) {
  constexpr std::size_t escaped_bytes_max = 6, reply_overhead_bytes = 2'048;
  const auto reply_bytes =
      reply_overhead_bytes +
      answer.content.size() * (answer.head.what == mail_head::kind::refusal ? escaped_bytes_max : 1);
  return messages.size() < bots::turn_messages_max && size_of(turn, messages) + reply_bytes <= bot_turn_bytes_max;
}

/// Returns the route that the mail then has.
mail_route append_reply(scheduler_context& context, const bot_mail& mail, bot_turn& turn,
                        std::vector<bots::outgoing>& messages) {
  const auto client = id_of_actor(mail.actor);
  auto content = decode_mail(mail.content);
  const auto about = content.personal ? mail.head.about : content.person;
  if (content.cancels || content.bounced || !content.callback.empty() || client == turn.user ||
      is_affected_by_erasure(context.reads, client) || is_affected_by_erasure(context.reads, about))
    return mail_route::mailbox;
  const auto conversation = context.reads.conversation(client);
  if (conversation.status != storage::conversation_status::running || !has_room_for_reply(turn, messages, mail))
    return mail_route::mailbox;
  const bool is_refusal = mail.head.what == mail_head::kind::refusal;
  const bots::actor_mail answer{.kind = static_cast<bots::mail_kind>(mail.head.what),
                                .actor = is_refusal ? context.reads.actor_named(turn.user) : "",
                                .call = mail.head.call,
                                .about = about,
                                .type = std::move(content.type),
                                .body = std::move(content.body)};
  auto reply = reply_to_client(context, client, conversation.handled, answer, content.is_failure);
  if (!reply)
    return mail_route::none;
  if (reply->to != client) {
    turn.rows.push_back(encode(subject_mark{reply->to, turn.messages}));
    reply->thread = link{std::exchange(reply->to, client).raw};
  }
  messages.push_back(std::move(*reply));
  ++turn.messages;
  return mail_route::reply;
}

} // namespace

bots::outgoing refusal_to_client(const permalink& to, std::string_view type, std::string_view sentence,
                                 const link& request) {
  constexpr std::size_t sentence_bytes_max = 16UL * 1024; // with JSON's escapes, it still fits a message
  const refusal_body body{std::string{sentence.substr(0, sentence_bytes_max)}};
  return message_to_client(to, type, as_bytes(to_json_text(body)), request);
}

std::optional<bots::outgoing> reply_to_client(scheduler_context& context, const permalink& client,
                                              inbox_position handled, const bots::actor_mail& answer, bool is_failure) {
  const bot_cause request{.position = inbox_position{answer.call % hook_bit}, .timer = {}, .seal = {}};
  // A program could answer a call that nobody has made.
  if (answer.type.empty() || value(request.position) == 0 || request.position > handled)
    return std::nullopt;
  const bool is_refusal = answer.kind == bots::mail_kind::refusal;
  if (!is_refusal && answer.body.empty() && (answer.call & confirm_bit) == 0)
    return std::nullopt;
  const bool has_subject = !answer.about.is_zero() && answer.about != client && is_subject_of(client, answer.about);
  const auto& to = has_subject ? answer.about : client;
  const auto reply_to = std::get<bots::message_arrived>(context.reads.content_of(client, request, false).what).link;
  if (!is_refusal)
    return message_to_client(to, answer.type, answer.body, reply_to);
  // The publisher on a route, and by now the sender of a webhook, has been told that its event was accepted.
  if ((answer.call & (hook_bit | confirm_bit)) == hook_bit)
    context.orders.emplace_back(tell_of_bot{"request_refused", answer.actor,
                                            "a routed publish was refused; see: signet trace " + reply_to.hex()});
  else if (!is_failure && value(context.now.wall) >= value(context.reads.arrival_of(request)) + late_refusal_ms)
    context.orders.emplace_back(tell_of_bot{
        "request_refused", answer.actor,
        "a request was refused after a delay, so its sender may not know; see: signet trace " + reply_to.hex()});
  return refusal_to_client(to, is_failure ? failure_type : refusal_type, as_text(answer.body), reply_to);
}

void append_replies(scheduler_context& context, bot_turn& turn, std::vector<bots::outgoing>& messages) {
  assert(turn.messages == messages.size());
  for (auto& mail : turn.mail) {
    const bool may_skip = is_answer_to_client(context, mail) && context.reads.level() >= storage::level_of_outcomes;
    mail.route = may_skip ? append_reply(context, mail, turn, messages) : mail_route::mailbox;
  }
}

void remove_replies(bot_turn& turn, std::vector<bots::outgoing>& messages) {
  turn.messages = count_handler_messages(turn);
  messages.resize(turn.messages);
  for (auto& mail : turn.mail)
    mail.route = mail_route::mailbox;
}

} // namespace signet
