#include "actors/push/wake_rules.hpp"

#include "storage/retention/redaction_plan.hpp"
#include "storage/views/audiences.hpp"

namespace signet {
namespace {

bool wakes(bytes_view body, const permalink& who) {
  const auto header = read_header(body);
  if (!header || header->author == who)
    return false;
  const auto object = read_object(body).value_or(message_object{});
  // Only control messages have a content type outside their box.
  if (object.type == "signet.private")
    return object.content_type.empty();
  return !object.content_type.ends_with("; quiet=all") && !object.content_type.ends_with("; quiet=" + who.hex());
}

} // namespace

std::size_t add_recipients(const storage::read_txn& txn, log_index index, std::set<permalink>& out) {
  const auto record = storage::read_past(txn, index);
  if (const auto batch = batch_of(record.entry))
    storage::each_header(*batch, [&](std::uint16_t, const message_header& header) { out.insert(header.recipient); });
  for (const auto& [leaf, people] : storage::audiences_of(record.entry))
    out.insert(people.begin(), people.end());
  return record.size_bytes;
}

bool has_waking_message(const storage::read_txn& txn, const permalink& who, inbox_position after, inbox_position last) {
  constexpr std::uint64_t page = 256;
  while (after < last) {
    const auto slices =
        storage::read_inbox(txn, who, next(after), std::min(page, value(last) - value(after)), 1U << 20);
    if (slices.empty())
      break;
    for (const auto& slice : slices) {
      after = inbox_position{value(after) + slice.leaves.size()};
      if (slice.is_pruned())
        continue;
      const auto record = storage::read_past(txn, slice.index);
      const auto batch = batch_of(record.entry);
      for (const auto leaf : slice.leaves)
        if (batch && !batch->is_gone(leaf) && wakes(batch->body(leaf), who))
          return true;
    }
  }
  return false;
}

} // namespace signet
