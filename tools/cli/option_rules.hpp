#pragma once
// Rules that hold for the options of all commands.

#include "messages/errors.hpp"

#include <CLI/App.hpp>
#include <span>

#include <optional>
#include <string>

namespace signet::cli {

/// Call it when all commands have been added. Numbers are then read by messages/util/typed_values.hpp, empty values
/// that would widen a command's scope are refused, and the help shows defaults.
void apply_option_rules(CLI::App& app);

/// After parsing has failed: the error for a mistyped command or option, if there is one.
std::optional<std::string> find_unknown_word(const CLI::App& app);

/// The help of the command that these words name, for `signet help COMMAND`.
result<std::string> help_for(const CLI::App& app, std::span<char* const> words);

} // namespace signet::cli
