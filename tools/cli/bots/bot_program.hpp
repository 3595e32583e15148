#pragma once
// Bot programs as files of this machine: what they say of themselves.

#include "messages/errors.hpp"
#include "signet/turn.hpp"

#include <filesystem>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

namespace signet::cli {

struct finished_command {
  int status = 0;      ///< exit code; 128 + N: signal N
  std::string output;  ///< standard output, at most 1 MiB
  std::string limit{};  ///< for a bot's program: the limit of the sandbox that its standard error points to, if any
};
/// Runs a command with the rights of the caller; its errors go to `errors` or our standard error. `arguments[0]`: a path, or a name to be
/// looked up in PATH. `program`: a descriptor for the sandbox (actors/bots/sandbox/sandbox.hpp), or -1. `input`: a descriptor to read from,
/// or -1: nothing. Errors: not_found, io; unknown_outcome: it took longer than `seconds` and was ended.
result<finished_command> run_command(const std::vector<std::string>& arguments, unsigned seconds, int program = -1, int input = -1, int errors = -1);

/// As a node is to get it: a file of Python that imports signet_bot is packed with that module, and a directory becomes an archive.
result<bytes> read_program_file(const std::filesystem::path& file);

/// What `FILE --describe` says, in the sandbox where it will run: nobody trusts it yet. configuration: this is no program of a bot; says why.
result<bots::program_manifest> describe_program(const std::filesystem::path& file);

/// A field number of a remembered struct that means something else now. Nothing also if a program does not tell (bots::show_shapes).
std::optional<std::string> find_changed_field(bytes_view before, bytes_view now);

/// What a program of the SDK says of a state that a node keeps for it (bots::show_state), in the sandbox. configuration: it does not.
result<nlohmann::json> show_state(bytes_view program, bytes_view state);

} // namespace signet::cli
