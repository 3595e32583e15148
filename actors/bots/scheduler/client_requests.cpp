#include "actors/bots/scheduler/client_requests.hpp"

#include "actors/bots/records/client_calls.hpp"
#include "actors/bots/records/mail_content.hpp"
#include "actors/bots/scheduler/actor_turns.hpp"
#include "actors/bots/scheduler/client_replies.hpp"
#include "actors/bots/scheduler/request_calls.hpp"
#include "invocation_rules.hpp"
#include "messages/entries/actor_request.hpp"
#include "messages/entries/subjects.hpp"
#include "storage/views/level.hpp"

namespace signet {
namespace {

constexpr std::string_view closed_callback_sentence = "This link has expired or has already been used.";

/// What the signal of a callback says about it. Stored data: below feature level 5, it has only the invocation.
struct used_callback {
  std::uint64_t invocation = 0;
  wall_ms expires{};
  timer_name timer{};
};

std::string to_text(const used_callback& used) {
  return std::to_string(used.invocation) + " " + to_string(used.expires) + " " + used.timer.stored();
}

used_callback parse_used_callback(std::string_view text) {
  const auto take_number = [&] {
    const auto word = text.substr(0, text.find(' '));
    text.remove_prefix(std::min(text.size(), word.size() + 1));
    return number_in(as_bytes(word));
  };
  return {take_number(), wall_ms{take_number()}, std::string{text}};
}

bool is_actor_request(const bots::message_arrived& message) {
  return message.type == actor_request_type && message.content_type == actor_request_content_type;
}

class client_turn {
public:
  client_turn(scheduler_context& context, conversation_queue& queue, turn_in_progress& what)
      : context_{context}, queue_{queue}, what_{what}, content_{what.inputs->content}, turn_{what.turn} {}

  void forward(const bots::message_arrived& message) {
    const auto request = parse_actor_request(message.body);
    if (request && request->cancel)
      return cancel(request->actor, link::parse(*request->cancel).value());
    const auto actor = request.and_then(
        [&](const actor_request& parsed) { return take_subject(parsed).and_then([&] { return find_actor(parsed); }); });
    const bool is_hook = request && request->headers.contains(std::string{hook_header}) && has_outcomes();
    if (!actor && is_hook && actor.error().code != ec::banned)
      return set_aside(actor.error().context);
    if (!actor) {
      const auto& why = actor.error();
      context_.orders.emplace_back(
          tell_of_bot{"request_refused", actor_of_user(turn_.user), "a request was refused: " + why.context});
      const bool is_refusal = why.code == ec::banned || (request && !request->callback.empty());
      messages_.push_back(
          refusal_to_client(person_, is_refusal ? refusal_type : failure_type, why.context, message.link));
      return end(turn_span::role::request);
    }
    key_ = request->key;
    const auto bits = client_call_bit | (request->confirm ? confirm_bit : 0) | (is_hook ? hook_bit : 0);
    mail_head head{mail_head::kind::call, bits | value(message.position), bots::no_deadline, person_};
    // It has no reply_to, so that a client cannot take another message of the actor for the response.
    mail_content content{.type = request->type,
                         .body = to_bytes(as_bytes(request->body)),
                         .headers = {request->headers.begin(), request->headers.end()}};
    content.headers["signet-received-ms"] = std::to_string(value(context_.reads.arrival_of(turn_.cause)));
    const auto set_header = [&](std::string_view name, const std::optional<std::string>& text) {
      content.headers.erase(std::string{name});
      if (text)
        content.headers.emplace(name, *text);
    };
    set_header(subject_header, request->subject);
    set_header(body_file_header, message.file.is_zero() ? std::nullopt : std::optional{message.file.hex()});
    set_header(tracestate_header, parse_traceparent(request->traceparent) ? request->tracestate : std::nullopt);
    if (const auto callback = parse_callback_token(request->callback)) {
      head.what = mail_head::kind::refusal;
      content.type = "text";
      content.callback = callback->timer.stored();
    }
    send(*actor, head, std::move(content));
    end(turn_span::role::request);
  }

  void respond(const bots::actor_mail& answer) {
    const auto handled = queue_.find(turn_.user)->ahead.handled;
    if (auto reply = reply_to_client(context_, turn_.user, handled, answer, content_.is_failure))
      messages_.push_back(std::move(*reply));
    end(turn_span::role::response);
  }

  void use_callback(const bots::actor_mail& came) {
    const auto& party = queue_.find(turn_.user)->party;
    const auto timer = find_callback({turn_.user, content_.callback});
    const auto type =
        timer ? find_callback_type(
                    std::get<bots::timer_fired>(context_.reads.content_of(turn_.user, *timer, false).what).payload,
                    party.status.wait.id)
              : std::nullopt;
    if (type) {
      turn_.timers.push_back({content_.callback, {}, {}});
      const auto id = party.status.wait.id;
      const auto used = has_outcomes() ? to_text({id, timer->due, timer->timer}) : std::to_string(id);
      send(party.actor, {.about = came.about}, {.type = *type, .body = came.body, .callback = used});
    }
    send(came.actor, {type ? mail_head::kind::answer : mail_head::kind::refusal, came.call, {}, came.about},
         {"text", to_bytes(as_bytes(type ? "" : closed_callback_sentence))});
    end(turn_span::role::internal);
  }

  void end(turn_span::role role) {
    mark_without_handler(role);
    turn_.messages = static_cast<std::uint32_t>(messages_.size());
    queue_.end_turn(std::move(turn_), std::move(messages_));
  }

private:
  bool has_outcomes() const { return context_.reads.level() >= storage::level_of_outcomes; }

  void mark_without_handler(turn_span::role role) {
    turn_.span.value().what = role;
    turn_.seed = seed_without_handler;
    turn_.marks = {};
    turn_.outside.clear();
  }

  /// A deployment can close a type after the gateway has acknowledged the request, whose sender reads no refusal.
  void set_aside(const std::string& why) {
    mark_without_handler(turn_span::role::request);
    queue_.reject_turn(std::move(what_), why + "; deploy a release that takes this event, then retry this letter",
                       letter_kind::turn);
  }

  /// banned: the subject is erased. The mark then deletes the request, and the refusal goes to the client itself.
  status take_subject(const actor_request& request) {
    if (!request.subject)
      return {};
    if (context_.reads.level() < storage::level_of_operators)
      return fail(ec::wrong_format, "subjects need cluster feature level 5; finish the rolling upgrade first");
    const auto subject = subject_id(turn_.user, *request.subject).value();
    turn_.rows.push_back(encode(subject_mark{subject}));
    if (context_.reads.is_erased(subject) || context_.reads.is_being_erased(subject))
      return fail(ec::banned, std::string{erased_subject_sentence});
    person_ = subject;
    return {};
  }

  /// Nothing is sent if the request has ended, so a client can reach only the actors that work for it.
  void cancel(const std::string& actor, const link& request) {
    if (const auto call = find_call_of_request(context_, queue_, turn_.user, id_of_actor(actor), request))
      send(actor, {mail_head::kind::refusal, *call}, {.type = "text", .cancels = true});
    end(turn_span::role::request);
  }

  result<std::string> find_actor(const actor_request& request) {
    if (request.callback.empty())
      return context_.reads.check_request(context_.standing.program, turn_.user, request.actor, request.type)
          .transform([&] { return request.actor; });
    const auto callback = parse_callback_token(request.callback);
    const auto timer = callback ? find_callback(*callback) : std::nullopt;
    const bool is_in_time = timer && context_.reads.arrival_of(turn_.cause) < timer->due;
    const auto actor = callback && is_in_time ? context_.reads.actor_named(callback->actor) : "";
    return actor.empty() ? fail(ec::not_found, std::string{closed_callback_sentence}) : result<std::string>{actor};
  }

  /// Its timer, unless the callback has been used.
  std::optional<bot_cause> find_callback(const callback_address& which) {
    const auto timers = context_.reads.timers_of(which.actor, bots::no_deadline);
    const auto found = std::ranges::find(timers, which.timer, &bot_reads::due::name);
    if (found == timers.end())
      return std::nullopt;
    const auto cause = cause_of_timer(found->name, found->at);
    return queue_.has_handled(which.actor, cause) ? std::nullopt : std::optional{cause};
  }

  void send(const std::string& actor, const mail_head& head, mail_content content) {
    const auto& bot = context_.standing.id;
    content.id = extend_path(key_ ? path_of(bot, turn_, bots::actor_mail{.id = "request " + *key_}, {})
                                  : path_of(bot, turn_, content_.what, {}),
                             actor);
    content.trace = turn_.trace_of_children();
    turn_.mail.push_back({bot, actor, head, encode_mail(content)});
  }

  scheduler_context& context_;
  conversation_queue& queue_;
  turn_in_progress& what_;
  const cause_content& content_;
  bot_turn& turn_;
  std::optional<std::string> key_; // of the request
  permalink person_ = turn_.user;  // or its subject
  std::vector<bots::outgoing> messages_;
};

} // namespace

bool is_call_of_client(std::uint64_t call) { return call / client_call_bit == 1; }

bool is_attended_call(std::uint64_t call) { return (call & (confirm_bit | hook_bit)) == confirm_bit; }

bool is_callback_of_other_invocation(const cause_content& signal, std::uint64_t invocation) {
  return !signal.callback.empty() && parse_used_callback(signal.callback).invocation != invocation;
}

bool renew_callback(const cause_content& signal, bot_turn& turn) {
  const auto used = parse_used_callback(signal.callback);
  if (!used.timer.is<timers::callback_expiry>())
    return false;
  const auto payload = std::to_string(used.invocation) + " " + std::get<bots::actor_mail>(signal.what).type;
  turn.timers.push_back({used.timer, used.expires, to_bytes(as_bytes(payload))});
  return true;
}

std::optional<std::string> find_answered_callback(const cause_content& content) {
  const auto* message = std::get_if<bots::message_arrived>(&content.what);
  if (message == nullptr || !is_actor_request(*message))
    return std::nullopt;
  const auto callback = parse_callback_token(parse_actor_request(message->body).value_or(actor_request{}).callback);
  return callback ? std::optional{callback->timer.stored()} : std::nullopt;
}

std::optional<trace_context> find_traceparent(const bots::message_arrived& message) {
  if (!is_actor_request(message))
    return std::nullopt;
  return parse_traceparent(parse_actor_request(message.body).value_or(actor_request{}).traceparent);
}

bool serve_client(scheduler_context& context, conversation_queue& queue, turn_in_progress& what) {
  const auto& content = what.inputs->content;
  if (content.is_user_erased)
    return false;
  const auto* message = std::get_if<bots::message_arrived>(&content.what);
  const auto* mail = std::get_if<bots::actor_mail>(&content.what);
  const bool is_answer = what.turn.cause.mail.answers && mail != nullptr && !mail->cancels;
  client_turn turn{context, queue, what};
  if (message != nullptr && is_actor_request(*message))
    turn.forward(*message);
  else if (is_answer && !content.callback.empty())
    turn.use_callback(*mail);
  else if (is_answer && is_call_of_client(mail->call) && mail->bot.empty())
    turn.respond(*mail);
  else if (what.turn.cause.timer.is<timers::callback_expiry>())
    turn.end(turn_span::role::internal);
  else if (!content.callback.empty() && !what.turn.marks.resumes && !queue.find(what.turn.user)->party.awaited)
    queue.reject_turn(std::move(what), bots::unawaited_callback_error);
  else
    return false;
  return true;
}

} // namespace signet
