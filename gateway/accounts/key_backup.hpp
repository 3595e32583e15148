#pragma once
// An encrypted copy of the accounts and their keys.
//
//   file = "signet-gateway-backup-v1\n" ‖ lock of the data key (operator_key.hpp) ‖ "\n" ‖ box (data_key.hpp)
//   box  = JSON: {"files": {path below HOME/gateway: base64url}, "names": {name in HOME: permalink},
//                 "state": rows of the store as base64url (store/state_backup.hpp)}

#include "gateway/accounts/gateway_home.hpp"
#include "messages/envelope/operator_key.hpp"

namespace signet::gateway {

struct restore_outcome {
  std::vector<std::string> restored{}; ///< The accounts that now have the password and the settings of the backup.
  std::vector<std::string> kept{};     ///< The paths of the existing files that differ from the backup.
  std::vector<std::string> removed{};  ///< The accounts that were left out, because this home has removed them.
  std::map<std::string, std::string>
      shadowed{};             ///< The permalinks of the restored accounts whose names mean somebody else here.
  bytes state{};              ///< The caller restores these rows.
  std::set<account_id> ids{}; ///< Those of the restored accounts.
};

struct gathered_accounts {
  std::string text; ///< It contains secret keys.
  std::size_t count = 0;
};

/// It locks the accounts meanwhile.
result<gathered_accounts> gather_accounts(const gateway_home& from, bytes_view state);
result<bytes> encrypt_accounts(const gathered_accounts& accounts, const operator_key& with);
/// `source` is a file, or a directory or bucket, whose newest backup is taken.
/// It replaces no file, so it can be repeated after an interruption.
/// already_exists: the home has another identity under one of the names, and nothing was written.
result<restore_outcome> restore_key_backup(const gateway_home& into, const operator_key& with,
                                           const std::string& source);

} // namespace signet::gateway
