#include "actors/bots/sandbox/language_runtimes.hpp"

#include <algorithm>
#include <glob.h>

namespace signet {
namespace {

// Libraries commonly check that such a file exists and then fail if they cannot open it.
constexpr const char* runtime_data_patterns[] = {
    "/etc/{mime.types,timezone,protocols,services}",
    "/etc/{apache,apache2,httpd,httpd/conf}/mime.types",
    "/etc/java-*/{*.cfg,*.properties,security}",
    "/var/lib/gems",
};

std::string node_options(std::uint64_t memory_mib, bool is_single_file) {
  // The rest of the limit is for the stacks of Node's own threads, the young generation and buffers.
  const auto heap_mib = std::max(memory_mib / 2, memory_mib - std::min<std::uint64_t>(memory_mib, 128));
  auto out = "--v8-pool-size=2 --max-old-space-size=" + std::to_string(heap_mib * 7 / 8) +
             " --max-semi-space-size=" + std::to_string(std::clamp<std::uint64_t>(memory_mib / 64, 1, 16));
  if (is_single_file) // the program is a file in memory, which has no real path
    out += " --preserve-symlinks-main";
  return out;
}

} // namespace

std::vector<std::string> runtime_data_paths() {
  std::vector<std::string> out;
  for (const char* pattern : runtime_data_patterns) {
    glob_t found{};
    if (::glob(pattern, GLOB_BRACE, nullptr, &found) == 0)
      out.insert(out.end(), found.gl_pathv, found.gl_pathv + found.gl_pathc);
    ::globfree(&found);
  }
  return out;
}

std::vector<std::string> runtime_variables(std::uint64_t memory_mib, const std::string& directory) {
  std::vector<std::string> out{
      "PATH=/usr/bin:/bin:/usr/local/bin",
      "LANG=C.UTF-8",
      "PYTHONDONTWRITEBYTECODE=1",
      "PYTHONHASHSEED=0", // a handler that iterates over a set must do the same in every process
      // A garbage collector sizes its heap by the machine, and would reach the limit before it collects.
      "NODE_OPTIONS=" + node_options(memory_mib, directory.empty()),
      "GOMEMLIMIT=" + std::to_string(memory_mib / 2) + "MiB",
      "JAVA_TOOL_OPTIONS=-XX:MaxRAM=" + std::to_string(memory_mib) + "m -XX:MaxRAMPercentage=50 -XX:-UsePerfData",
      // OpenBLAS, which numpy uses, allocates up to 128 MiB for each core, and retries for ever if that fails.
      "OPENBLAS_NUM_THREADS=" + std::to_string(std::max<std::uint64_t>(memory_mib / 256, 1)),
  };
  if (!directory.empty())
    out.push_back("PYTHONPATH=" + directory + "/vendor");
  return out;
}

} // namespace signet
