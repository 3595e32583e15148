// POST /v1/messages/{recipient}
#include "actors/gateway/accounts/credentials.hpp"
#include "actors/gateway/broker/reply_waiter.hpp"
#include "actors/gateway/http/request_body.hpp"
#include "messages/mqtt/topics.hpp"

namespace signet::gateway {
namespace {

struct send_request {
  submission message;
  std::string file_name;
  std::optional<std::string> key;
  std::chrono::seconds wait;
};

result<send_request> read_send_request(const exchange& at, const std::string& recipient) {
  constexpr std::size_t file_name_bytes_max = 255;
  const auto& request = at.request;
  if (auto known = request.allow_parameters({"type", "reply_to", "ttl", "name", "wait"}); !known)
    return tl::make_unexpected(known.error());
  const auto to = at.shared.names.find_recipient(*at.user.config, recipient);
  const auto ttl_s = to.and_then([&](const permalink&) { return request.number("ttl", UINT32_MAX, 0); });
  const auto wait = ttl_s.and_then([&](std::uint32_t) { return at.wait_time(); });
  if (!wait)
    return tl::make_unexpected(wait.error());
  const auto reply_to = request.query.contains("reply_to") ? link::parse(request.parameter("reply_to")) : link{};
  if (!reply_to)
    return fail(ec::configuration, "reply_to must be the id of a message (64 hexadecimal digits)");
  const auto file_name = request.query.contains("name") ? request.parameter("name") : "body";
  if (file_name.empty() || file_name.size() > file_name_bytes_max || !mqtt::is_text(file_name))
    return fail(ec::configuration, "name must be UTF-8 text of 1 to 255 bytes");
  if (const auto coding = ascii_lowercase(request.header("content-encoding")); !coding.empty() && coding != "identity")
    return fail(ec::configuration,
                "a message cannot carry a Content-Encoding; send the body uncompressed, or as application/gzip");
  send_request out{{*to, {request.parameter("type"), request.header("content-type"), {}, *reply_to, *ttl_s, {}}},
                   file_name,
                   {},
                   *wait};
  auto without_body = out.message.message;
  if (auto valid = complete_message(without_body); !valid)
    return tl::make_unexpected(valid.error());
  if (!request.headers.contains("idempotency-key"))
    return out;
  return parse_idempotency_key(request.header("idempotency-key")).map([&](std::string key) {
    out.key = std::move(key);
    return std::move(out);
  });
}

std::optional<deduplication_key> key_for(const account_config& account, const send_request& request,
                                         const request_body& body) {
  if (!request.key)
    return std::nullopt;
  const auto& message = request.message.message;
  return idempotency_key(account, *request.key,
                         keyed_hash(account, "request",
                                    {as_text(request.message.to.view()), message.type, message.content_type,
                                     as_text(message.reply_to.view()), std::to_string(message.ttl_s),
                                     body.is_file() ? request.file_name : "", as_text(body.hash().view())}));
}

/// One request on its way through the account's actor.
class pending_send : public std::enable_shared_from_this<pending_send> {
public:
  handoff<bool> is_key_known;
  handoff<send_outcome> outcome;
  handoff<received_ptr> reply;
  handoff<std::string> stall_cause; ///< from withdraw()

  // These run in the actor.
  void await_reply(account& in, const permalink& from) {
    waiter_ = std::make_shared<reply_waiter>(from, [weak = weak_from_this()](received_ptr message) {
      if (const auto self = weak.lock())
        self->reply.put(std::move(message));
    });
    in.inbox.add(waiter_);
  }
  void repeat(account& in, const deduplication_key& key) {
    const auto known = in.outbox.repeat(key, on_outcome(in));
    submission_ = known.value_or(0);
    is_key_known.put(known.has_value());
  }
  void submit(account& in, submission message, const std::optional<deduplication_key>& key) {
    submission_ = in.outbox.submit(std::move(message), key, on_outcome(in));
  }
  void withdraw(account& in) {
    const auto cause = in.outbox.stall_cause();
    stall_cause.put(cause);
    in.outbox.withdraw(
        {submission_},
        {ec::unavailable, "the cluster cannot be used now, and the message was not sent; try again later" + cause});
  }
  void finish(account& in) {
    if (waiter_)
      in.inbox.remove(std::exchange(waiter_, nullptr).get());
  }

private:
  send_queue::callback on_outcome(account& in) {
    return [self = shared_from_this(), &in](const send_outcome& sent) {
      if (self->waiter_ && !sent.refusal && sent.reply.empty()) {
        self->waiter_->expect(sent.link);
        if (sent.is_repeat)
          in.inbox.add_from_start(self->waiter_);
      }
      self->outcome.put(sent);
    };
  }

  std::shared_ptr<reply_waiter> waiter_;
  std::uint64_t submission_ = 0;
};
using pending_send_ptr = std::shared_ptr<pending_send>;

result<send_outcome> await_outcome(const exchange& at, const pending_send_ptr& pending) {
  const auto may_come = [&] {
    return at.has_actor() && at.user.handle->config() && !at.shared.stopped.stop_requested();
  };
  auto sent = pending->outcome.take(in(cluster_timeout), may_come);
  if (!sent) {
    at.post([pending](account& in) { pending->withdraw(in); });
    sent = pending->outcome.take(in(std::chrono::seconds{1}), may_come);
  }
  if (!sent)
    return fail(ec::unknown_outcome,
                "the cluster has not confirmed the message, which may still arrive; repeat the request "
                "with the same Idempotency-Key to learn its outcome" +
                    pending->stall_cause.take(in({}), may_come).value_or(""));
  if (sent->refusal)
    return tl::make_unexpected(*sent->refusal);
  return std::move(*sent);
}

bool has_known_key(const exchange& at, const send_request& request) {
  if (!request.key)
    return false;
  const auto answer = std::make_shared<handoff<bool>>();
  at.post([answer, name = idempotency_key(*at.user.config, *request.key, {}).name](account& in) {
    answer->put(in.outbox.knows_key(name));
  });
  return answer->take(in(cluster_timeout), [&] { return at.is_wanted(); }).value_or(false);
}

/// A repeat of the request gets the same reply, although it is acknowledged.
void keep_reply(const exchange& at, const deduplication_key& key, const received& reply, const std::string& json) {
  at.shared.disk->write_and_wait([&](storage::write_txn& txn) {
    put_reply(txn, at.user.config->id, key.name, {id_text(reply.id), reply.author, reply.expires, json});
  });
}

void answer_accepted(const exchange& at, const send_request& request, const std::optional<deduplication_key>& key,
                     pending_send& pending, send_outcome sent) {
  const bool waits = request.wait.count() > 0;
  const auto reply =
      waits && sent.reply.empty() ? pending.reply.take(in(request.wait), [&] { return at.is_wanted(); }) : std::nullopt;
  if (reply)
    sent.reply = message_json(*at.user.config, **reply);
  if (reply && key)
    keep_reply(at, *key, **reply, sent.reply);
  nlohmann::json body{{"id", sent.link.hex()}, {"recipient", request.message.to.hex()}, {"private", sent.is_private}};
  if (waits && !sent.reply.empty())
    write_json(body["reply"], raw_json{sent.reply});
  else if (waits)
    body["detail"] = "no reply has come in time; a later one stays in the inbox, as does a message whose reply_to does "
                     "not name this one";
  auto headers = json_headers;
  if (sent.is_repeat)
    headers.emplace_back("Idempotent-Replayed", "true");
  const bool is_wanted = at.is_wanted();
  if (at.connection.respond(waits && sent.reply.empty() ? 202 : 200, headers, body.dump() + "\n") && reply && is_wanted)
    at.post([id = (*reply)->id](account& in) { in.inbox.acknowledge(id); });
}

} // namespace

status send_message(const exchange& at, const std::string& recipient) {
  auto request = read_send_request(at, recipient);
  auto body = request.and_then([&](const send_request&) {
    return request_body::read(at, at.request.query.contains("name"), [&] { return has_known_key(at, *request); });
  });
  if (!body)
    return tl::make_unexpected(body.error());
  if (body->is_file() && at.request.query.contains("type"))
    return fail(ec::configuration,
                "a file has no type of its own; leave out the parameter type, or send at most 192,000 bytes");
  const auto key = key_for(*at.user.config, *request, *body);
  const auto pending = std::make_shared<pending_send>();
  const posted_at_exit finish{at, [pending](account& in) { pending->finish(in); }};
  if (request->wait.count() > 0)
    at.post([pending, from = request->message.to](account& in) { pending->await_reply(in, from); });
  // A repeated request must not upload its file again.
  const bool asks_first = key && body->is_file();
  if (asks_first)
    at.post([pending, key](account& in) { pending->repeat(in, *key); });
  if (!asks_first || !pending->is_key_known.take(in(cluster_timeout), [&] { return at.is_wanted(); }).value_or(false)) {
    if (auto completed = body->put_into(request->message, request->file_name, *at.user.config); !completed)
      return completed;
    at.post([pending, key, message = request->message](account& in) mutable {
      pending->submit(in, std::move(message), key);
    });
  }
  return await_outcome(at, pending).map([&](send_outcome sent) {
    answer_accepted(at, *request, key, *pending, std::move(sent));
  });
}

} // namespace signet::gateway
