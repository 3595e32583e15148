#pragma once
// The options of signet gateway add and set, and how they change the settings of an account.

#include "gateway/accounts/settings.hpp"
#include "tools/cli/commands.hpp"

namespace signet::cli {

/// An empty member was not given.
struct account_flags {
  std::vector<std::string> allow, send, receive, ignore, webhook_addresses, clear;
  std::vector<std::string> publish, subscribe, routes, publishers, revoked;
  std::string preset, privacy, webhook;
  bool at_most_once = false, callbacks = false;
  bool declines_at_most_once = false; ///< a cell of a device file says no, which overrides a preset
  std::optional<std::uint32_t> max_delivery_bytes;
};

/// The identities and aliases of the owner's home, read once.
struct known_names {
  result<permalink> resolve(const std::string& name) const;

  client_core::home where;
  std::vector<std::string> identities;
  std::map<std::string, permalink> permalinks; ///< of both
};

void add_account_options(CLI::App& command, account_flags& into);
/// Those that only change an existing account.
void add_change_options(CLI::App& command, account_flags& into);

/// The names that the flags mention are resolved in `owner`. All other names keep their meaning.
result<gateway::account_settings> apply_account_flags(const account_flags& flags, const known_names& owner,
                                                      gateway::account_settings to);

} // namespace signet::cli
