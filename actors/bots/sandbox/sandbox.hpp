#pragma once
// What a bot's process may do. The node never becomes a bot by fork alone: it starts itself again as "signet bot-sandbox", a
// process of one thread, which gives up everything that a bot does not need and then becomes the bot's program.
//
//   user           where the node runs as root: a user of its own, derived from the bot's name, without groups
//   files          Landlock: system libraries and interpreters may be read and run, nothing can be written, the node's data
//                  cannot be seen. On a kernel without Landlock the user alone protects them; without either the program is
//                  not started, unless the operator allows it: node.unconfined_bots
//   system calls   seccomp, with an allowlist: sandbox/call_filter.hpp
//   amounts        writable memory, stack, open files, file size, threads, no core dumps: sandbox/limits.hpp. A node adds a low priority, and
//                  one core less than it has: process_host.cpp
//   environment    of the node's variables only those that begin with BOT_, the bot's name and __: addresses and passwords for it
//   time           the runner ends a process whose turn takes too long; the process dies with the node
// A refused call fails with an errno, so a program that probes goes on without it.

#include "actors/bots/sandbox/give_up.hpp"
#include "messages/bytes.hpp"
#include "messages/util/descriptor.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace signet {

struct sandbox_rules {
  std::string bot;                 ///< its name
  std::uint32_t memory_mib = 256;  ///< writable private memory
  bool network = false;
  std::vector<std::string> arguments;  ///< of the program
  std::string files{};                 ///< a directory whose files it may read, as sandbox_files_path
  bool reads_rows = false;             ///< sandbox_rows_fd is open for it
  bool has_checkpoints = false;        ///< sandbox_checkpoints_fd is open for it
  bool has_low_priority = false;       ///< it gets a tenth of a core that another process wants too
};

/// A program as a file in memory that nobody can change any more; any number of processes may run it. None: errno says why.
descriptor hold_program(const std::string& name, bytes_view program);

/// Which files tell how names are looked up. A program may read those that stood when it began, and none that has taken their place.
std::string name_files_now();
/// The prefix of the node's environment variables that a bot sees.
std::string variables_of(std::string_view bot);
/// The descriptor on which the program must be open in the new process: a file, or the directory of an unpacked_program.
inline constexpr int sandbox_program_fd = 3;
/// If something is open on this one, the launcher closes it when it becomes the program, or ends.
inline constexpr int sandbox_started_fd = 4;
/// By its descriptor, since the bot's user may not pass through the directories above.
inline constexpr int sandbox_files_fd = 5;
inline constexpr const char* sandbox_files_path = "/proc/self/fd/5";
/// The program's ends of two line_sockets.
inline constexpr int sandbox_rows_fd = 6, sandbox_checkpoints_fd = 7;
/// The arguments for the launcher, `signet`.
std::vector<std::string> sandbox_arguments(const sandbox_rules& rules);
inline constexpr const char* sandbox_word = "bot-sandbox";
/// Where the launcher looks for node.unconfined_bots: the variable that overrides this key. A node sets it for its processes.
inline constexpr const char* unconfined_bots_variable = "SIGNET_NODE_UNCONFINED_BOTS";

/// The other end, called by main when the first argument is sandbox_word. Does not return if all goes well.
int enter_sandbox(int argc, char** argv);

} // namespace signet
