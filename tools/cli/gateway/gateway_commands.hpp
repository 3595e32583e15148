#pragma once
// The parts of signet gateway, and what signet dev needs to run a gateway.

#include "gateway/gateway.hpp"
#include "tools/cli/commands.hpp"

namespace signet::cli {

void add_gateway_account_commands(CLI::App& parent, invocation& call); // add, set, list, password, remove
void add_gateway_devices_command(CLI::App& parent, invocation& call);
void add_gateway_inspection_commands(CLI::App& parent, invocation& call);
void add_gateway_backup_commands(CLI::App& parent, invocation& call); // backup, restore
void add_gateway_hook_command(CLI::App& parent, invocation& call);
void add_gateway_replicate_command(CLI::App& parent, invocation& call);
void add_gateway_run_command(CLI::App& parent, invocation& call);

/// The gateway's files in the home or the data directory that the flags name.
gateway::gateway_home find_gateway_home(const common_flags& common);
/// Fails if that node has no gateway, or if the accounts of that home have moved.
status check_gateway_home(const common_flags& common);
/// Checks the URLs of the nodes, and adopts the keys that the owner's home has pinned for them. A replicated home
/// remembers its nodes.
result<gateway::node_access> find_node_access(const tls_trust& trust, const common_flags& common);

inline constexpr std::uint16_t gateway_mqtt_port = 1884, gateway_http_port = 8080;

} // namespace signet::cli
