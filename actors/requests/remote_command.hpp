#pragma once
// A request of the admin API that has come from a client, and the handle through which it reaches the routes.

#include "messages/errors.hpp"
#include "messages/ids.hpp"

#include <functional>
#include <mutex>

namespace signet {

struct remote_command {
  permalink who;
  std::string path, body;
};

/// Remains valid while the node starts and stops. Thread-safe.
class remote_command_handle {
public:
  /// Called once, on any thread. It must not block or throw.
  using callback = std::function<void(result<std::string>)>;
  using receiver = std::function<void(remote_command, callback)>;

  void ask(remote_command command, callback done) const {
    const std::lock_guard lock{mutex_};
    if (service_)
      service_(std::move(command), std::move(done));
    else
      done(fail(ec::not_leader, "this node is starting or stopping"));
  }

  void connect(receiver service) {
    const std::lock_guard lock{mutex_};
    service_ = std::move(service);
  }

private:
  mutable std::mutex mutex_;
  receiver service_;
};

} // namespace signet
