#include "gateway/store/stored_accounts.hpp"

namespace signet::gateway {

void put_account(storage::write_txn& txn, const account_config& account) {
  auto row = to_bytes(permalink::parse(account.settings.permalink).value().view());
  append(row, as_bytes(account.name));
  if (!std::ranges::equal(row, find_row(txn, table::accounts, account.id.view()).value_or(bytes_view{})))
    txn.put(table::accounts, account.id.view(), row);
}

std::vector<account_config_ptr> read_stored_accounts(const storage::read_txn& txn) {
  std::vector<account_config_ptr> out;
  scan_prefix(txn, table::accounts, {}, [&](const storage::row& each) {
    const auto account = std::make_shared<account_config>();
    row_reader fields{each.value};
    account->id = row_reader{each.key}.fixed<account_id>();
    account->settings.permalink = fields.fixed<permalink>().hex();
    account->name = as_text(fields.rest());
    out.push_back(account);
  });
  return out;
}

} // namespace signet::gateway
