#pragma once
// What the commands about bots share.

#include "tools/cli/commands.hpp"

#include <filesystem>

namespace signet::cli {

/// What the bot has written since line `seen`, which moves on: the lines that begin with `of`. Errors: as ask_admin.
status print_bot_log(const std::filesystem::path& data, const std::string& bot, std::uint64_t& seen, const common_flags& common,
                     const std::string& of = {});

/// Where the SDK is installed: SIGNET_SDK, or beside this binary, as `tools/build` and `cmake --install` leave it.
result<std::filesystem::path> find_sdk();

/// Adds `run` to `signet bot`.
void add_bot_run(CLI::App& bot, invocation& call);
void add_bot_config(CLI::App& bot, invocation& call);
void add_bot_lifecycle(CLI::App& bot, invocation& call);
/// Adds `dead-letters`, `retry` and `drop`.
void add_letter_commands(CLI::App& bot, invocation& call);
void add_actor_commands(CLI::App& app, invocation& call);
/// Adds `query` to both commands.
void add_query_commands(CLI::App& app, CLI::App& actor, invocation& call);

} // namespace signet::cli
