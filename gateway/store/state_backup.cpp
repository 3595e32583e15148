#include "gateway/store/state_backup.hpp"

#include "gateway/store/deduplication.hpp"
#include "messages/envelope/labels.hpp"

namespace signet::gateway {
namespace {

/// topic_log.hpp describes these rows.
bool is_retained_topic_row(const storage::read_txn& txn, bytes_view key) {
  constexpr std::size_t message_key_bytes = account_id::size + sizeof(std::uint64_t);
  const auto last =
      key.size() < message_key_bytes ? std::nullopt : txn.last_with_prefix(table::topics, key.first(message_key_bytes));
  return last && last->key.size() > message_key_bytes;
}

} // namespace

account_id account_of_row(storage::table_ref where, bytes_view key) {
  const auto offset = where.slot == table::key_expiry.slot ? sizeof(wall_ms) : 0;
  if (where.slot == table::format.slot || key.size() < offset + account_id::size)
    return {};
  return account_id::from(key.subspan(offset, account_id::size)).value();
}

void skip_packet_ids(storage::write_txn& txn, bytes_view account) {
  std::vector<bytes> sessions;
  scan_prefix(txn, table::sessions, account, [&](const storage::row& each) { sessions.push_back(to_bytes(each.key)); });
  for (const auto& key : sessions) {
    const auto last = find_row(txn, table::deliveries, key);
    // It is random, because the same backup can be restored twice.
    const auto distance = 16'384U + read_u16(random_id<account_id>(system_random()).raw.data()) / 2U;
    txn.put(table::deliveries, key, big_endian(((last ? row_reader{*last}.number() : 0) + distance) % 65'536));
  }
}

bytes gather_state(const storage::read_txn& txn) {
  // A key without its reply still prevents a second message.
  constexpr std::size_t replies_until_bytes = 256 << 20;
  bytes out;
  for (const auto& where : {table::keys, table::key_expiry, table::sessions, table::retained, table::readers,
                            table::topics, table::devices, table::replies})
    scan_prefix(txn, where, {}, [&](const storage::row& each) {
      const bool is_packet = where.slot == table::keys.slot &&
                             as_text(each.key).starts_with(as_text(packet_keys_of(account_of_row(where, each.key))));
      const bool is_queued = where.slot == table::topics.slot && !is_retained_topic_row(txn, each.key);
      if (is_packet || is_queued || (where.slot == table::replies.slot && out.size() > replies_until_bytes))
        return;
      out.push_back(where.slot);
      append_sized(out, each.key);
      append_sized(out, each.value);
    });
  return out;
}

status restore_state(const std::filesystem::path& directory, bytes_view rows, const std::set<account_id>& accounts) {
  if (rows.empty() || accounts.empty())
    return {};
  return open_store_files({.directory = directory}).transform([&](const auto& files) {
    auto txn = files->write();
    auto wanted = accounts;
    std::erase_if(wanted, [&](const account_id& each) { return has_account(txn, each); });
    for (row_reader fields{rows}; !fields.rest().empty();) {
      const auto where = all_tables.at(fields.take(1)[0]);
      const auto key = fields.sized(), value = fields.sized();
      if (wanted.contains(account_of_row(where, key)))
        txn.put(where, key, value);
    }
    for (const auto& each : wanted)
      skip_packet_ids(txn, each.view());
    txn.commit();
  });
}

} // namespace signet::gateway
