#include "gateway/core/late_replies.hpp"

#include "gateway/store/deduplication.hpp"

namespace signet::gateway {

std::vector<message_id> keep_late_replies(account_context& context, std::span<const received_ptr> messages) {
  std::vector<message_id> unwanted;
  const auto& account = *context.config;
  for (const auto& each : messages) {
    const auto request = link::parse(each->message.reply_to);
    if (!request || each->may_become_readable())
      continue;
    const auto reply = [&] {
      return stored_reply{person_of_reply(account, *each), each->local_expiry(context.now(), context.wall()),
                          message_json(account, *each)};
    };
    const auto name = request_key_name(account, each->author, *request);
    const auto txn = context.shared.disk.read();
    const auto stored = find_key(txn, account.id, name, context.wall());
    if (stored && !stored->is_damaged && stored->fingerprint.is_zero())
      unwanted.push_back(each->id);
    else if (stored)
      context.add_changes(plan_late_reply(txn, account.id, name, reply), true);
  }
  return unwanted;
}

} // namespace signet::gateway
