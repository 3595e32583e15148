#pragma once
// The files of a gateway. They form an identity home of their own, so that `signet send` cannot sign into the lanes of
// an account.
//
//   HOME/gateway/accounts/NAME.json   settings and password hash; 0600
//   HOME/gateway/identities/NAME/     keys and read history, as in any home
//   HOME/gateway/removed/ID-NAME      empty; records that this account was removed, so that its data may be deleted
//   HOME/gateway/gateway.seed         the key that a cluster's operator can authorize; 0600
//   HOME/gateway/store/               outboxes, idempotency keys, sessions and retained messages
//   HOME/gateway/spool/               files that are being uploaded or downloaded
//
// A replicated home has replication.json, mirror.json (see home_mirror.hpp), names/ and cache/, and an empty store.

#include "clients/cpp/home.hpp"
#include "gateway/accounts/settings.hpp"
#include "messages/admin/gateway_replication.hpp"

#include <set>

namespace signet::gateway {

class gateway_home {
public:
  explicit gateway_home(std::filesystem::path home) : owner_{std::move(home)} {}

  /// The home of the person who runs the gateway. It has the names of recipients.
  client_core::home owner() const { return client_core::home{owner_}; }
  /// The home whose names the gateway uses: that of the owner, or the cluster's copy.
  client_core::home names() const { return replication() ? client_core::home{directory() / "names"} : owner(); }
  /// The home with the identity of this account.
  client_core::home identities(const std::string& account) const;
  std::filesystem::path directory() const { return owner_ / "gateway"; }
  std::filesystem::path accounts() const { return directory() / "accounts"; }
  std::filesystem::path account_file(const std::string& name) const { return accounts() / (name + ".json"); }
  std::filesystem::path removals() const { return directory() / "removed"; }
  std::filesystem::path key_file() const { return directory() / "gateway.seed"; }
  std::filesystem::path store() const { return directory() / "store"; }
  std::filesystem::path spool() const { return directory() / "spool"; }

  std::filesystem::path replication_file() const { return directory() / admin::gateway_replication_file; }
  /// Nothing: it is not replicated.
  std::optional<admin::gateway_replication> replication() const;

  /// It fails if the caller is not the user who runs the gateway.
  status make_directories() const;
  /// It creates the key if there is none.
  result<signing_key> load_key() const;
  /// For commands that change accounts. It waits for other such commands.
  result<client_core::home::lock> lock_accounts() const;
  /// Sorted. It fails rather than return a part of the list.
  result<std::vector<std::string>> account_names() const;
  /// not_found: there is no such account.
  result<account_config_ptr> load(const std::string& name) const;
  status save(const account_config& account) const;
  /// The identity stays, so that the account can be added again.
  /// `ids`: those that the store knows under this name. With any, the account's file need not exist.
  status remove(const std::string& name, std::set<account_id> ids) const;
  result<std::map<account_id, std::string>> read_removals() const;
  /// The names that an earlier account has had, which was removed or erased.
  result<std::set<std::string>> read_removed_names() const;
  bool is_removed(const account_config& account) const;
  /// Copies the node keys that the owner's home has pinned, unless the gateway has pinned its own.
  status adopt_pins(const std::vector<std::string>& urls) const;

private:
  std::filesystem::path removal_file(const account_id& id, const std::string& name) const {
    return removals() / (id.hex() + "-" + name);
  }

  std::filesystem::path owner_;
};

/// The aliases and the own identities of a home.
result<std::map<std::string, permalink>> read_names(const client_core::home& from);
std::string account_file_text(const account_settings& settings);
/// Sorted, and empty if the directory does not exist.
result<std::vector<std::filesystem::path>> list_directory(const std::filesystem::path& directory);
/// With its parents, and for the owner only.
status make_owner_directory(const std::filesystem::path& directory);

} // namespace signet::gateway
