#include "gateway/http/sending.hpp"

#include <format>

namespace signet::gateway {

result<send_outcome> await_outcome(const exchange& at, const pending_send_ptr& pending) {
  const auto may_come = [&] {
    return at.has_actor() && at.user.handle->config() && !at.shared.stopped.stop_requested();
  };
  auto sent = pending->outcome.take(in(cluster_timeout), may_come);
  if (!sent) {
    at.post(input::send_withdrawn{pending});
    sent = pending->outcome.take(in(std::chrono::seconds{1}), may_come);
  }
  if (!sent)
    return fail(ec::unknown_outcome,
                "the cluster has not confirmed the message, which may still arrive; repeat the request "
                "with the same Idempotency-Key to learn its outcome" +
                    pending->stall_cause.poll().value_or(""));
  if (sent->refusal)
    return std::unexpected(*sent->refusal);
  return std::move(*sent);
}

void keep_reply(const exchange& at, const deduplication_key& key, const received& reply, const std::string& json) {
  at.shared.disk->write(
      [account = at.user.config->id, name = key.name,
       stored = stored_reply{person_of_reply(*at.user.config, reply), reply.local_expiry(in({}), system_clock().wall()),
                             json}](storage::write_txn& txn) { put_reply(txn, account, name, stored); });
}

bool is_key_known(const exchange& at, const std::string& name) {
  const auto answer = std::make_shared<handoff<bool>>();
  at.post(input::key_queried{name, answer});
  return answer->take(in(cluster_timeout), [&] { return at.is_wanted(); }).value_or(false);
}

send_answer await_reply(const exchange& at, pending_send& pending, send_outcome sent,
                        const std::optional<deduplication_key>& key, std::chrono::seconds wait) {
  send_answer out{std::move(sent), wait.count() > 0};
  if (!out.has_waited)
    out.sent.reply.clear();
  else if (out.sent.reply.empty())
    out.fresh = pending.reply.take(pending.decided_at + wait, [&] { return at.is_wanted(); }).value_or(nullptr);
  if (out.fresh)
    out.sent.reply = message_json(*at.user.config, *out.fresh);
  out.is_stored = out.fresh && key;
  if (out.is_stored)
    keep_reply(at, *key, *out.fresh, out.sent.reply);
  return out;
}

result<send_answer> await_answer(const exchange& at, const pending_send_ptr& pending,
                                 const std::optional<deduplication_key>& key, std::chrono::seconds wait) {
  return await_outcome(at, pending).transform([&](send_outcome sent) {
    return await_reply(at, *pending, std::move(sent), key, wait);
  });
}

void respond_with_reply(const exchange& at, const send_answer& answer, const std::function<bool()>& respond) {
  const bool is_wanted = at.is_wanted();
  if (!respond() || !answer.fresh || !is_wanted)
    return;
  // Until the stored reply is durable, a repeat of the request finds it in the inbox.
  auto acknowledge = [handle = at.user.handle, id = answer.fresh->id] { handle->post(input::reply_delivered{id}); };
  answer.is_stored ? at.shared.disk->when_durable(acknowledge) : acknowledge();
}

bool respond_accepted(const exchange& at, const permalink& recipient, const send_answer& answer) {
  const auto& sent = answer.sent;
  constexpr std::string_view no_reply = R"("detail":"no reply has come in time; a later one stays in the inbox, )"
                                        R"(as does a message whose reply_to does not name this one",)";
  const auto body = std::format(R"({{{}"id":"{}","private":{},"recipient":"{}"{}{}}})",
                                answer.has_waited && sent.reply.empty() ? no_reply : "", sent.link.hex(),
                                sent.is_private, recipient.hex(), sent.reply.empty() ? "" : R"(,"reply":)", sent.reply);
  auto headers = json_headers;
  if (sent.is_repeat)
    headers.emplace_back("Idempotent-Replayed", "true");
  return at.connection.respond(answer.has_waited && sent.reply.empty() ? 202 : 200, headers, body + "\n");
}

} // namespace signet::gateway
