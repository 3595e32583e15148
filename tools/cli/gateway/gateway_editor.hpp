#pragma once
// How commands read and change the accounts of a gateway, whether its home is local or a copy of what a cluster stores.

#include "gateway/replication/replicated_home.hpp"
#include "tools/cli/gateway/gateway_commands.hpp"
#include "tools/cli/gateway/gateway_options.hpp"

namespace signet::cli {

class account_editor {
public:
  /// A replicated home is brought up to date.
  static result<account_editor> open_to_read(const common_flags& common);
  /// It also excludes other commands. It creates no files in a home that does not have the account `existing`.
  static result<account_editor> open(const common_flags& common, const std::string& existing = {});

  /// Those of the user, before those of the cluster.
  result<known_names> names() const;
  /// not_found: no gateway has run in a local home yet.
  result<std::unique_ptr<storage::environment>> read_store() const;
  /// For client_options::secure_keys. It may be null. The editor must outlive it.
  std::function<status(const own_identity&)> secure_keys() const;

  /// When these return, the accounts are durable, and a running gateway uses them for the next login.
  status save(std::span<const gateway::account_config_ptr> accounts) const;
  status remove(const std::string& name, std::set<gateway::account_id> ids) const;

  gateway::gateway_home files;
  std::shared_ptr<gateway::replicated_home> cluster; ///< null: the home is local

private:
  explicit account_editor(const common_flags& common) : files{find_gateway_home(common)}, common_{common} {}
  status connect();
  using name_map = std::map<std::string, permalink>;
  result<name_map> read_bot_names() const;
  result<name_map> find_shared_names(std::span<const gateway::account_config_ptr> accounts) const;

  common_flags common_;
  std::shared_ptr<home::lock> lock_;
};

/// For `signet id rotate` and `publish`, whose --home may be that of a replicated gateway. Null: it is not.
std::function<status(const own_identity&)> secure_keys_of(const home& where, const common_flags& common);

} // namespace signet::cli
