// gateway_simulation --seeds FIRST..LAST        runs these seeds
//                    --trace SEED               prints the events and the log of one
//                    --same FIRST..LAST         runs each twice, and compares the events
//                    --known-bugs FIRST..LAST   plants each known bug, which one of these seeds must find
#include "tests/gateway_simulation/scenario.hpp"

#include <iostream>
#include <sodium.h>
#include <spdlog/sinks/ostream_sink.h>
#include <spdlog/spdlog.h>
#include <sys/wait.h>
#include <unistd.h>

namespace signet::gateway::simulation {
namespace {

struct known_bug {
  const char* name;
  std::uint64_t seed; ///< has caught it before, and is tried first
};
constexpr std::array known_bugs{
    known_bug{"SESSION_RENUMBERS_PACKETS", 39},    // a resumed session starts again with packet id 1
    known_bug{"REUSED_NUMBER_COUNTS_AS_READ", 29}, // later messages hide an unread one after a restore of the cluster
    known_bug{"PLACEHOLDER_ACKNOWLEDGES", 226},    // the notice of a missing key acknowledges the message
    known_bug{"PACKET_LIMIT_IGNORED", 16},         // batches exceed the node's limit
    known_bug{"TTL_FROM_LOCAL_CLOCK", 27},
    known_bug{"DAMAGED_ROW_STOPS_ALL", 16},
    known_bug{"REFUSAL_LOOPS", 1}, // an MQTT 3.1.1 client is disconnected for the same publish for ever
    known_bug{"DEAD_READER_STALLS_OTHERS", 3},
    known_bug{"ANSWER_BEFORE_COMMIT", 1},
    known_bug{"BATCH_OVERTAKES_SAVE", 488},    // a batch does not name the save that records its keys
    known_bug{"UNCONFIRMED_SAVE_COUNTS", 27},  // a client is answered before the cluster has the save
    known_bug{"TOPIC_POSITION_NOT_SAVED", 21}, // an account queues the publishes of others again after a restart
};

/// Keys, nonces and session tokens follow the seed too.
void seed_libsodium(std::uint64_t seed) {
  static std::mt19937_64 source{~seed};
  static randombytes_implementation seeded{};
  seeded.implementation_name = [] { return "seeded"; };
  seeded.random = [] { return static_cast<std::uint32_t>(source()); };
  seeded.buf = [](void* into, std::size_t size) {
    std::generate_n(static_cast<std::uint8_t*>(into), size, [] { return static_cast<std::uint8_t>(source()); });
  };
  randombytes_set_implementation(&seeded);
}

/// "OK" and the digest of the events, or the finding.
std::string run_here(std::uint64_t seed, bool is_tracing) try {
  static std::ostringstream log;
  seed_libsodium(seed);
  auto& sinks = spdlog::default_logger()->sinks();
  sinks.resize(is_tracing ? 1 : 0);
  sinks.push_back(std::make_shared<spdlog::sinks::ostream_sink_st>(log));
  spdlog::set_pattern("  %v");
  event_loop loop{seed};
  loop.is_tracing = is_tracing;
  scenario{loop, log}.run();
  return "OK " + std::to_string(loop.digest());
} catch (const std::exception& problem) {
  return problem.what();
}

/// In a process of its own, which a failed assertion may end.
std::string run_seed(std::uint64_t seed) {
  std::array<int, 2> ends{};
  const auto child = ::pipe(ends.data()) == 0 ? ::fork() : -1;
  if (child == 0) {
    const auto outcome = run_here(seed, false);
    ::_exit(::write(ends[1], outcome.data(), outcome.size()) > 0 ? 0 : 1);
  }
  ::close(ends[1]);
  std::string outcome(4'096, '\0');
  outcome.resize(static_cast<std::size_t>(std::max<ssize_t>(0, ::read(ends[0], outcome.data(), outcome.size()))));
  ::close(ends[0]);
  ::waitpid(child, nullptr, 0);
  return outcome.empty() ? "the process has crashed" : outcome;
}

/// Returns the number of findings.
int run_seeds(std::uint64_t first, std::uint64_t last, bool runs_twice, int findings_max) {
  int findings = 0;
  for (auto seed = first; seed <= last && findings < findings_max; ++seed) {
    auto outcome = run_seed(seed);
    if (runs_twice && run_seed(seed) != outcome)
      outcome = "two runs differ";
    if (outcome.starts_with("OK"))
      continue;
    ++findings;
    std::cout << "seed " << seed << ": " << outcome << std::endl;
  }
  if (findings == 0)
    std::cout << "seeds " << first << ".." << last << ": nothing found" << std::endl;
  return findings;
}

bool run_command(const std::string& mode, const std::string& seeds) {
  const auto first = std::stoull(seeds), last = std::stoull(seeds.substr(seeds.rfind('.') + 1));
  if (mode == "--trace") {
    const auto outcome = run_here(first, true);
    std::cout << outcome << "\n";
    return outcome.starts_with("OK");
  }
  if (mode != "--known-bugs")
    return run_seeds(first, last, mode == "--same", 20) == 0;
  return std::ranges::all_of(known_bugs, [&](const known_bug& bug) {
    ::setenv("SIGNET_BUG", bug.name, 1);
    std::cout << bug.name << ": " << std::flush;
    return run_seeds(bug.seed, bug.seed, false, 1) > 0 || run_seeds(first, last, false, 1) > 0;
  });
}

} // namespace
} // namespace signet::gateway::simulation

int main(int count, char** words) {
  const std::set<std::string> modes{"--seeds", "--trace", "--same", "--known-bugs"};
  if (count == 3 && modes.contains(words[1]) && std::isdigit(words[2][0]) != 0)
    return signet::gateway::simulation::run_command(words[1], words[2]) ? 0 : 1;
  std::cerr << "usage: gateway_simulation --seeds|--same|--known-bugs FIRST..LAST, or --trace SEED\n";
  return 2;
}
