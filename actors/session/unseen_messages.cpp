#include "actors/session/unseen_messages.hpp"

#include "storage/retention/redaction_plan.hpp"
#include "storage/retention/restores.hpp"
#include "storage/views/bots.hpp"
#include "storage/views/read.hpp"

namespace signet {
namespace {

constexpr std::uint64_t searched_records_max = 10'000;
constexpr std::size_t searched_bytes_max = 16 << 20;

bool may_have_ended_session(const storage::past_record& record, const permalink& who) {
  switch (record.entry.kind) {
    case entry_kind::sessions_closed:
      return std::ranges::any_of(std::get<std::vector<session_closing>>(record.entry.what),
                                 [&](const session_closing& each) { return each.key.identity == who; });
    case entry_kind::forgetting:
      return std::get<retention_command>(record.entry.what).what == retention_command::kind::person;
    case entry_kind::identity_published:
    case entry_kind::roster_changed:
    case entry_kind::erasures_restored: return true;
    default: return record.size_bytes == 0; // a pruned record
  }
}

} // namespace

bool is_provably_unseen(const storage::read_txn& txn, const retention_command& erasure) {
  const auto last = value(storage::read_applied(txn).index);
  if (erasure.what != retention_command::kind::message || last - erasure.place > searched_records_max)
    return false;
  const auto record = storage::read_past(txn, log_index{erasure.place});
  permalink recipient;
  if (const auto batch = batch_of(record.entry))
    storage::each_header(*batch, [&](std::uint16_t leaf, const message_header& header) {
      if (batch->link(leaf) == erasure.message)
        recipient = header.recipient;
    });
  // A bot reads without a session, and a restore has lost the sessions after its backup.
  if (recipient.is_zero() || storage::find_bot(txn, recipient) || storage::is_online(txn, recipient) ||
      storage::last_restore_time(txn, {}) >= record.entry.time)
    return false;
  std::size_t size_bytes = 0;
  for (auto index = erasure.place + 1; index <= last; ++index) {
    const auto later = storage::read_past(txn, log_index{index});
    size_bytes += later.size_bytes;
    if (size_bytes > searched_bytes_max || may_have_ended_session(later, recipient))
      return false;
  }
  return true;
}

} // namespace signet
