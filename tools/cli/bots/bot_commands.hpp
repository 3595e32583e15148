#pragma once
// What the commands about bots share.

#include "tools/cli/commands.hpp"

#include <filesystem>

namespace signet::cli {

/// Where the SDK is installed: SIGNET_SDK, or beside this binary, as `tools/build` and `cmake --install` leave it.
result<std::filesystem::path> find_sdk();

/// Adds `run` to `signet bot`.
void add_bot_run(CLI::App& bot, invocation& call);
void add_bot_config(CLI::App& bot, invocation& call);
void add_bot_lifecycle(CLI::App& bot, invocation& call);
/// Adds `dead-letters`, `retry` and `drop`.
void add_letter_commands(CLI::App& bot, invocation& call);
void add_actor_commands(CLI::App& app, invocation& call);
/// Adds `export`, `set`, `delete` and `call`.
void add_actor_edit_commands(CLI::App& actor, invocation& call);
/// Adds `query` to both commands.
void add_query_commands(CLI::App& app, CLI::App& actor, invocation& call);

} // namespace signet::cli
