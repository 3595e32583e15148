#pragma once
// Virtual time and seeded choices. The jobs that would block run in fibers, so anything can happen while they wait.

#include "clients/cpp/runtime.hpp"
#include "gateway/runtime/fiber.hpp"

#include <map>
#include <memory>
#include <random>

namespace signet::gateway::simulation {

using namespace std::chrono_literals;
using client_core::deadline;
using std::chrono::milliseconds;

/// A broken rule.
struct finding : std::runtime_error {
  using runtime_error::runtime_error;
};
inline void require(bool holds, const std::string& otherwise) {
  if (!holds)
    throw finding{otherwise};
}

class event_loop final : public client_core::runtime, public clock_source {
public:
  explicit event_loop(std::uint64_t seed) : random_{seed} { install(this); }
  ~event_loop() override { install(nullptr); }

  std::size_t below(std::size_t end) { return random_() % end; }
  bool one_in(std::size_t count) { return below(count) == 0; }
  milliseconds up_to(milliseconds longest) {
    return milliseconds{below(static_cast<std::size_t>(longest.count()) + 1)};
  }

  void after(milliseconds delay, std::function<void()> event) { events_.emplace(now_ + delay, std::move(event)); }
  /// As after(), but not before the event that `last` has been used for.
  void in_order(deadline& last, milliseconds delay, std::function<void()> event);
  void run_for(milliseconds duration);

  void start_job(std::function<void()> job);
  /// Unwinds every job from where it waits.
  void kill_jobs();

  /// Adds a line to the digest of the run, and prints it if `is_tracing`.
  void trace(const std::string& line);
  std::size_t digest() const { return digest_; }
  bool is_tracing = false;

  wall_ms cluster_time() const { return wall_ms{1'800'000'000'000 + value(steady())}; }
  milliseconds clock_error{}; ///< of the gateway
  wall_ms wall() const override {
    return wall_ms{value(cluster_time()) + static_cast<std::uint64_t>(clock_error.count())};
  }
  steady_ms steady() const override { return steady_ms{static_cast<std::uint64_t>(now_.time_since_epoch() / 1ms)}; }
  deadline now() const override { return now_; }
  bool wait(int socket, short events, deadline until) override;

private:
  struct killed {};
  void resume(std::uint64_t job);

  std::mt19937_64 random_;
  deadline now_{1h};
  std::multimap<deadline, std::function<void()>> events_;
  std::map<std::uint64_t, std::unique_ptr<fiber>> jobs_;
  std::vector<std::unique_ptr<fiber>> idle_;
  std::uint64_t last_job_ = 0, running_ = 0;
  std::exception_ptr failure_;
  bool is_killing_ = false;
  std::size_t digest_ = 0;
};

} // namespace signet::gateway::simulation
