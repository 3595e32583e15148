#include "actors/bots/sandbox/limits.hpp"

#include <algorithm>
#include <sys/resource.h>

namespace signet {
namespace {

// How the C library and the runtimes of docs/bots/sandbox.md report each failure.
constexpr std::string_view open_file_failures[] = {"EMFILE", "Too many open files", "too many open files"};
constexpr std::string_view thread_failures[] = {"can't start new thread",         "can't create Thread",
                                                "unable to create native thread", "failed to create new OS thread",
                                                "pthread_create failed",          "ERR_WORKER_INIT_FAILED"};
constexpr std::string_view memory_failures[] = {"ENOMEM",        "MemoryError",     "bad_alloc",        "out of memory",
                                                "Out of memory", "allocate memory", "allocation failed"};

} // namespace

std::uint64_t bot_open_files_limit() {
  rlimit own{bot_open_files_max, bot_open_files_max};
  ::getrlimit(RLIMIT_NOFILE, &own);
  return std::min<std::uint64_t>(bot_open_files_max, own.rlim_max);
}

std::string explain_open_files_limit() {
  return "a bot has a limit of " + std::to_string(bot_open_files_limit()) + " open files and sockets";
}

std::string explain_limit(std::string_view text, std::uint32_t memory_mib) {
  const auto reports = [&](const auto& failures) {
    return std::ranges::any_of(failures, [&](std::string_view each) { return text.find(each) != text.npos; });
  };
  const auto memory = [&] { return "memory limit of " + std::to_string(memory_mib) + " MiB (memory_mib)"; };
  if (reports(open_file_failures))
    return explain_open_files_limit();
  if (reports(thread_failures))
    return "a bot has a limit of " + std::to_string(bot_threads_max) + " threads, and their stacks count towards its " +
           memory();
  if (reports(memory_failures))
    return "this bot has a " + memory();
  return {};
}

} // namespace signet
