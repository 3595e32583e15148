#pragma once
// What every command shares: exit codes, errors for people and for programs, colours only on a terminal.

#include "messages/errors.hpp"

#include <functional>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

namespace signet::cli {

/// Exit codes. 70 to 73 mean what they mean for a node; `signet verify` has its own (0 to 3).
inline constexpr int exit_good = 0;
inline constexpr int exit_refused = 1;        ///< the node, or the state of things, says no
inline constexpr int exit_internal = 70;
inline constexpr int exit_io = 71;
inline constexpr int exit_configuration = 73;  ///< a flag, a file, a name that makes no sense

int exit_code_of(ec code);

/// What the user asked for before the subcommand, or after it.
inline constexpr const char* default_node_url = "mqtt://127.0.0.1:1883";

struct common_flags {
  bool json = false;
  std::string home;
  std::string node;
  std::string key_file;  ///< see unlocking.hpp
  std::vector<std::string> fallback_nodes{};  ///< what --node lists after `node`
  std::string gateway_data{};  ///< the data directory of the node whose gateway a command changes
};

/// Prints the error to stderr (and as JSON to stdout with --json) and gives the exit code.
int report(const error& what, const common_flags& flags);
/// What report() prints after "signet: ".
std::string error_text(const error& what);
/// Where the error advises a configuration key, adds the flag that `signet dev` has instead.
error with_dev_flag(error what);
/// One line of JSON on stdout.
void print(const nlohmann::json& what);
/// For a caller that prints many lines, and flushes stdout itself.
void print_buffered(const nlohmann::json& what);

bool is_terminal(int descriptor);
/// Null unless a person watches.
std::function<void(std::uint64_t rows, std::uint64_t total)> rewriting_progress(const common_flags& common);
/// The text in this colour if `descriptor` is a terminal and NO_COLOR is not set.
enum class colour { green, red, yellow, dim };
std::string paint(colour how, const std::string& text, int descriptor = 1);
/// Text from outside, made harmless for a terminal: control characters become '?'.
std::string harmless(std::string_view text);
/// The same, but lines stay lines.
std::string harmless_lines(std::string_view text);

/// "2026-11-22T16:00:00.000Z"
std::string utc_text(std::uint64_t ms);

/// "1 file", "2 files"
std::string files_text(std::uint64_t count);
/// Such as "1.5 MiB".
std::string size_text(std::uint64_t count);

/// A damaged row that `run` meets is reported as any other error.
int guarded(const common_flags& common, const std::function<int()>& run);

} // namespace signet::cli
