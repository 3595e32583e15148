#pragma once
// Rules that hold for the options of all commands.

#include <CLI/App.hpp>

#include <optional>
#include <string>

namespace signet::cli {

/// Call it when all commands have been added. Numbers are then read by messages/util/typed_values.hpp, empty values
/// that would widen a command's scope are refused, and the help shows defaults.
void apply_option_rules(CLI::App& app);

/// After parsing has failed: the error for a word that stands where a command is expected, if there is one.
std::optional<std::string> find_unknown_command(const CLI::App& app);

} // namespace signet::cli
