// Runs a program within the node.
#include "actors/bots/process/host.hpp"

#include <mutex>
#include <system_error>
#include <thread>

namespace signet {
namespace {

/// A step cannot be interrupted, so its thread may outlive the host.
class shared_listener {
public:
  explicit shared_listener(host_listener listener) : listener_{std::move(listener)} {}

  void report(bots::turn_result result) {
    const std::lock_guard lock{mutex_};
    if (listener_.turn_ended)
      listener_.turn_ended(std::move(result), {});
    if (listener_.results_ended)
      listener_.results_ended();
  }
  void close() {
    const std::lock_guard lock{mutex_};
    listener_ = {};
  }

private:
  std::mutex mutex_;
  host_listener listener_;
};

bots::turn_result failure_of_step(std::uint64_t id, const std::exception& why) {
  bots::turn_result out;
  out.id = id;
  out.error = why.what();
  return out;
}

class trusted_host final : public bot_host {
public:
  trusted_host(const trusted_bot& bot, host_listener listener)
      : bot_{bot}, listener_{std::make_shared<shared_listener>(std::move(listener))} {}
  ~trusted_host() override { listener_->close(); }

  void run(bots::turn_request request, std::chrono::milliseconds) override {
    if (request.step)
      start_step(request);
    else if (!request.stop)
      listener_->report(bot_.run(request));
  }

private:
  void start_step(const bots::turn_request& request) {
    const auto work = [run = bot_.run, listener = listener_, request] {
      try {
        listener->report(run(request));
      } catch (const std::exception& why) {
        listener->report(failure_of_step(request.id, why));
      }
    };
    try {
      std::thread{work}.detach();
    } catch (const std::system_error& why) {
      listener_->report(failure_of_step(request.id, why));
    }
  }

  const trusted_bot& bot_;
  std::shared_ptr<shared_listener> listener_;
};

} // namespace

std::unique_ptr<bot_host> start_trusted_host(const trusted_bot& bot, host_listener listener) {
  listener.ready();
  return std::make_unique<trusted_host>(bot, std::move(listener));
}

} // namespace signet
