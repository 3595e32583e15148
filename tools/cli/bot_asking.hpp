#pragma once
// How `signet bot` and `signet actor` ask a node, and read its answers.

#include "tools/cli/commands.hpp"

#include <nlohmann/json.hpp>

namespace signet::cli::of_bots {

struct bot_flags {
  std::string data = "signet-data", bot, file, as, user, table, after;
  std::uint64_t letter = 0, release = 0;
  bool follow = false, allow_network = false, all = false, changed_fields = false, is_trial = false;
};

result<nlohmann::json> ask(const bot_flags& flags, nlohmann::json what);
/// Asks, and shows the answer as JSON or through `show`.
int answer(const bot_flags& flags, const common_flags& common, nlohmann::json what,
           const std::function<void(const nlohmann::json&)>& show);
/// Harmless on a terminal.
std::string text(const nlohmann::json& from, const char* key);
std::uint64_t number(const nlohmann::json& from, const char* key);

/// With --data and --json.
CLI::App* add_subcommand(CLI::App& to, bot_flags& flags, invocation& call, const char* name, const char* help,
                         const std::string& shown, std::function<int()> run);

/// The program that runs now.
result<bytes> load_program(const bot_flags& flags);
/// Prints a conversation or an actor; with flags.table, rows.
int show_one(const bot_flags& flags, const permalink& who, const common_flags& common);
/// KIND/KEY as people type it: commas between the parts of a key, and # before a number. And back.
std::string readable_key(std::string_view encoded);
std::string encoded_key(std::string_view readable);

} // namespace signet::cli::of_bots
