#include "actors/bots/hosting/release_loader.hpp"

#include "actors/bots/hosting/host_factory.hpp"

#include <deque>
#include <future>
#include <spdlog/spdlog.h>

namespace signet {
namespace {

constexpr std::size_t trials_max = 16;
/// Enough for the end of a stack trace.
constexpr std::size_t trial_lines_kept = 20;
constexpr std::uint64_t trial_abandoned_ms = 15'000;

} // namespace

class release_loader::trial {
public:
  explicit trial(host_program program) {
    host_ = start_process_host(std::move(program),
                               {.ready = [] {},
                                .turn_ended = {},
                                .ended = [this](const std::string& why, bool) { conclude(why); },
                                .said = [this](std::string line) { keep(std::move(line)); },
                                .starved = [](std::chrono::milliseconds) {},
                                // Never called, but the process gets the same sockets as one that runs turns.
                                .read_rows = [](bots::turn_request&, const bots::rows_wanted&) { return false; },
                                .checkpoint = [](const bots::turn_result&) {},
                                .loaded = [this] { promise_.set_value(std::nullopt); }});
  }

  struct failure {
    std::string reason, output;
  };
  /// Holds no failure if the program has loaded.
  std::shared_future<std::optional<failure>> outcome() const { return outcome_; }

private:
  void keep(std::string line) {
    lines_.push_back(std::move(line));
    if (lines_.size() > trial_lines_kept)
      lines_.pop_front();
  }

  void conclude(const std::string& reason) {
    std::string output;
    for (const auto& line : lines_)
      output += "\n  | " + line;
    promise_.set_value(failure{reason, std::move(output)});
  }

  std::deque<std::string> lines_; // used only by the thread of the host
  std::promise<std::optional<failure>> promise_;
  const std::shared_future<std::optional<failure>> outcome_ = promise_.get_future();
  std::unique_ptr<bot_host> host_; // last, because its thread uses the other members
};

status release_loader::load(const release_candidate& what, const program_source& source,
                            std::chrono::milliseconds timeout) {
  const auto services = services_();
  const auto refuse = [&](const std::string& why) {
    return fail(ec::unavailable, "the program of " + what.bot + " does not load on node " + services.node + ": " + why);
  };
  if (what.program.is_zero()) {
    const auto module = find_trusted_bot(services, what.bot);
    return module ? status{} : refuse(module.error().context);
  }
  const auto test = find_or_start(services, what, source);
  if (!test)
    return std::unexpected(test.error());
  const auto outcome = (*test)->outcome();
  if (outcome.wait_for(timeout) != std::future_status::ready)
    return fail(ec::behind, "the program of " + what.bot + " is still loading; repeat the request");
  const auto& failure = outcome.get();
  if (!failure)
    return {};
  forget(what);
  spdlog::warn("bot_not_deployed bot={} reason=\"{}\"", what.bot, failure->reason);
  return refuse(failure->reason + failure->output);
}

auto release_loader::find_or_start(const bot_services& services, const release_candidate& what,
                                   const program_source& source) -> result<std::shared_ptr<trial>> {
  const std::lock_guard lock{mutex_};
  auto found = trials_.find(what);
  if (found == trials_.end()) {
    if (trials_.size() == trials_max)
      return fail(ec::overloaded, "too many programs are being deployed through this node");
    const auto file = source().and_then([&](const bytes& program) { return hold_program_of(what.bot, program); });
    if (!file)
      return std::unexpected(file.error());
    auto test = std::make_shared<trial>(describe_process(services, what.bot, what.manifest, *file));
    found = trials_.emplace(what, entry{std::move(test)}).first;
  }
  found->second.last_used = services.clock->steady();
  return found->second.test;
}

void release_loader::forget(const release_candidate& what) {
  const std::lock_guard lock{mutex_};
  trials_.erase(what);
}

void release_loader::expire(steady_ms now) {
  const std::lock_guard lock{mutex_};
  std::erase_if(trials_, [&](const auto& each) { return each.second.last_used + trial_abandoned_ms <= now; });
}

} // namespace signet
