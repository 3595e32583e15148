#pragma once
// The subcommands of signet. Each function adds its own to the app; what it does runs after parsing and leaves its exit
// code in `code`.

#include "tools/cli/client_library.hpp"
#include "tools/cli/output.hpp"
#include "tools/cli/run.hpp"

#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>

namespace signet::cli {

struct invocation {
  common_flags flags;
  int code = exit_good;
};

/// Adds --json.
void add_json(CLI::App& command, invocation& call);
/// Adds --home, and --node where the command talks to a node.
void add_privacy(CLI::App& command, std::string& into, const std::string& means);
void add_home(CLI::App& command, invocation& call);
void add_node(CLI::App& command, invocation& call);
/// Adds --ca and --insecure.
void add_trust(CLI::App& command, tls_trust& trust);
/// Both, and how the node's certificate is judged.
void add_network(CLI::App& command, invocation& call, tls_trust& trust);
/// Add --data, for a node that may be stopped or one that must be running.
void add_data(CLI::App& command, std::string& into);
void add_data_of_running_node(CLI::App& command, std::string& into);
/// Adds --key-file, where the command reads a data directory.
void add_key_file(CLI::App& command, invocation& call);
/// For an option whose absence has a meaning that an unset shell variable must not get.
const CLI::Validator& not_empty();
/// ADDRESS:PORT for a listener that only this machine can reach.
std::string loopback_port(std::uint16_t port);
/// The example that stands under a command's help.
void example(CLI::App& command, const std::string& text);

void add_node_commands(CLI::App& app, invocation& call);      // dev, node, recover
void add_config_commands(CLI::App& app, invocation& call);    // config
void add_doctor_command(CLI::App& app, invocation& call);     // doctor
void add_cluster_commands(CLI::App& app, invocation& call);   // cluster
void add_member_commands(CLI::App& app, invocation& call);    // member
void add_retention_commands(CLI::App& app, invocation& call);  // retention, member erase
void add_clock_commands(CLI::App& app, invocation& call);     // clock
void add_identity_commands(CLI::App& app, invocation& call);  // id, token
void add_message_commands(CLI::App& app, invocation& call);   // send, inbox, erase, encode, decode
void add_bot_commands(CLI::App& app, invocation& call);       // bot
void add_invocation_commands(CLI::App& app, invocation& call);  // invocation, console
void add_trace_command(CLI::App& app, invocation& call);      // trace
void add_gateway_commands(CLI::App& app, invocation& call);   // gateway
void add_new_commands(CLI::App& app, invocation& call);       // new
void add_replay_commands(CLI::App& app, invocation& call);    // replay, capture
void add_data_commands(CLI::App& app, invocation& call);      // log, verify, status
void add_backup_commands(CLI::App& app, invocation& call);    // backup
void add_restore_command(CLI::App& app, invocation& call);    // restore
void add_backups_command(CLI::App& app, invocation& call);    // backups
void add_bucket_commands(CLI::App& app, invocation& call);    // bucket
void add_cluster_init_command(CLI::App& cluster, invocation& call);
void add_go_live_command(CLI::App& cluster, invocation& call);
void add_invite_command(CLI::App& cluster, invocation& call);
const CLI::App* add_join_command(CLI::App& node, invocation& call);
void add_erasures_command(CLI::App& retention, invocation& call);
void add_files_command(CLI::App& cluster, invocation& call);
void add_encryption_commands(CLI::App& app, invocation& call);  // encryption
void add_compact_command(CLI::App& app, invocation& call);    // compact
void add_archive_command(CLI::App& app, invocation& call);
void add_seal_commands(CLI::App& app, invocation& call);      // seal
void add_monitor_commands(CLI::App& app, invocation& call);   // monitor
void add_bench_command(CLI::App& app, invocation& call);      // bench

} // namespace signet::cli
