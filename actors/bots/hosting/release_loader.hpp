#pragma once
// Tests whether a release loads on this node, before it becomes the one that runs. Its program is started in the
// sandbox that it would run in, is given no request, and is ended as soon as it waits for one.

#include "actors/bots/hosting/bot_services.hpp"

#include <mutex>

namespace signet {

struct release_candidate {
  std::string bot;
  digest program; ///< zero for a trusted bot
  std::string manifest;
  auto operator<=>(const release_candidate&) const = default;
};

/// Thread-safe. A program may take a minute to load, so a test continues between the calls that ask for its result.
class release_loader {
public:
  using program_source = std::function<result<bytes>()>;

  explicit release_loader(std::function<bot_services()> services) : services_{std::move(services)} {}

  /// Starts the test unless it is in progress, and waits up to `timeout` for its result. A success is remembered until
  /// forget(), and a failure is reported once.
  /// Errors: behind (still loading; call again), unavailable (it does not load), overloaded, and those of `source`.
  status load(const release_candidate& what, const program_source& source, std::chrono::milliseconds timeout);
  void forget(const release_candidate& what);
  /// Ends the tests that nobody asks about any more.
  void expire(steady_ms now);

private:
  class trial;
  struct entry {
    std::shared_ptr<trial> test;
    steady_ms last_used{};
  };

  result<std::shared_ptr<trial>> find_or_start(const bot_services& services, const release_candidate& what,
                                               const program_source& source);

  const std::function<bot_services()> services_;
  std::mutex mutex_;
  std::map<release_candidate, entry> trials_;
};

} // namespace signet
