#include "gateway/http/open_requests.hpp"

#include "gateway/accounts/credentials.hpp"
#include "messages/entries/subjects.hpp"

namespace signet::gateway {
namespace {

deduplication_key key_of_request(const exchange& at, const actor_call& call, const link& id) {
  const auto& account = *at.user.config;
  return {request_key_name(account, call.bot, id), keyed_hash(account, "requested actor", {call.request.actor})};
}

std::optional<accepted_key> find_stored_key(const exchange& at, const std::string& name) {
  return find_key(at.shared.disk->read(), at.user.config->id, name, system_clock().wall());
}

} // namespace

void remember_request(const exchange& at, const actor_call& call, const send_outcome& sent, pending_send& pending) {
  auto key = key_of_request(at, call, sent.link);
  if (!call.is_kept_open)
    key.fingerprint = {};
  const auto& account = *at.user.config;
  if (find_stored_key(at, key.name))
    return;
  at.shared.disk->write_and_wait([&](storage::write_txn& txn) {
    if (find_key(txn, account.id, key.name, {}))
      return;
    put_key(txn, account.id, key.name, {key.fingerprint, sent.link, sent.is_private},
            call.is_kept_open ? open_request_lifetime : idempotency_key_lifetime);
    if (const auto& name = call.request.subject; name && call.is_kept_open) {
      const auto subject = subject_id(permalink::parse(account.settings.permalink).value(), *name).value();
      put_reply(txn, account.id, key.name, {subject, {}, {}});
    }
  });
  const auto reply = pending.reply.poll().value_or(nullptr);
  if (reply && call.is_kept_open) {
    keep_reply(at, key, *reply, message_json(account, *reply));
    at.shared.disk->flush();
  } else if (reply) {
    at.post(input::reply_delivered{reply->id});
  }
}

result<deduplication_key> find_request(const exchange& at, const actor_call& call, const std::string& id) {
  const auto request = link::parse(id);
  if (!request)
    return fail(ec::configuration, "a request is named by the id of its response (64 hexadecimal digits)");
  const auto key = key_of_request(at, call, *request);
  if (const auto found = find_stored_key(at, key.name); found && found->fingerprint == key.fingerprint)
    return key;
  return fail(ec::not_found, "this account has no such request to this actor, or it has expired; only a request that "
                             "got status 202 from this gateway is stored");
}

std::string share_late_reply(const exchange& at, const actor_call& call, const link& id) {
  const auto name = key_of_request(at, call, id).name;
  auto reply = find_stored_key(at, name).value_or(accepted_key{}).reply;
  if (!reply.empty())
    at.shared.disk->write_and_wait(
        [&](storage::write_txn& txn) { copy_reply(txn, at.user.config->id, name, call.key.value().name); });
  return reply;
}

} // namespace signet::gateway
