#include "gateway/core/late_replies.hpp"

#include "gateway/store/deduplication.hpp"

namespace signet::gateway {

void keep_late_replies(account_context& context, std::span<const received_ptr> messages) {
  const auto& account = *context.config;
  for (const auto& each : messages) {
    const auto request = link::parse(each->message.reply_to);
    if (!request || each->may_become_readable())
      continue;
    const auto reply = [&] {
      return stored_reply{id_text(each->id), each->author, each->local_expiry(context.now(), context.wall()),
                          message_json(account, *each)};
    };
    const auto name = request_key_name(account, each->author, *request);
    for (auto& row : plan_late_reply(context.shared.disk.read(), account.id, name, reply))
      context.put(row.where, std::move(row.key), std::move(row.value));
  }
}

} // namespace signet::gateway
