#include "storage/views/accounts.hpp"

#include "storage/views/applying.hpp"
#include "storage/views/attachments.hpp"
#include "storage/views/files.hpp"
#include "storage/views/roster.hpp"

#include <nlohmann/json.hpp>

namespace signet::storage {
namespace {

/// No message has the log index 0.
constexpr event_key account_holder{};

} // namespace

account_head read_account(const read_txn& txn, const permalink& who) {
  const auto row = get<table::accounts>(txn, {who});
  if (!row)
    return {};
  if (row->raw.size() != 8 + digest::size)
    detail::throw_undecodable(table::accounts::ref, who.view());
  return {read_u64(row->raw.data()), *digest::from(row->raw.subspan(8))};
}

ec validate_account(const read_txn& txn, const account_content& what) {
  if (read_person(txn, what.who).banned)
    return ec::banned;
  if (const auto code = judge_key(txn, what.who, what.device, key_purpose::sign); code != ec::ok)
    return code;
  if (read_account(txn, what.who).revision != what.replaces ||
      find_identity(txn, what.who).value().version != what.identity_version)
    return ec::version_conflict;
  const auto file = find_file(txn, what.file);
  return file && file->stored && file->name.owner == what.who ? ec::ok : ec::not_found;
}

void erase_account(applying& at, const permalink& who) {
  const auto head = read_account(at.txn, who);
  if (erase<table::accounts>(at.txn, {who}))
    release_file(at, head.file, account_holder);
}

void apply_account_saved(applying& at, const account_content& what, entry_result& out) {
  out.code = validate_account(at.txn, what);
  if (out.code != ec::ok)
    return;
  if (read_account(at.txn, what.who).file != what.file)
    erase_account(at, what.who);
  hold_file(at.txn, what.file, account_holder, {what.who, what.who});
  bytes row;
  append_u64(row, what.revision);
  append(row, what.file.view());
  put<table::accounts>(at.txn, {what.who}, {row});
}

void describe_account_saved(nlohmann::json& out, const account_content& what, const describe_context&) {
  out["who"] = what.who.hex();
  out["device_key"] = what.device.hex();
  out["file"] = what.file.hex();
  out["revision"] = what.revision;
}

} // namespace signet::storage
