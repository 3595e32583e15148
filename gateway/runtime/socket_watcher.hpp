#pragma once
// One thread that waits for the idle node connections of all accounts, so that an idle account needs no thread.

#include "messages/util/descriptor.hpp"

#include <functional>
#include <map>
#include <mutex>
#include <thread>

namespace signet::gateway {

/// Thread-safe.
class socket_watcher {
public:
  socket_watcher();
  ~socket_watcher();

  /// Calls `on_readable` once, from the watcher's thread. Call forget() before the socket is watched again or closed.
  void watch(int socket, std::function<void()> on_readable);
  void forget(int socket);

private:
  void wait_for_sockets();

  descriptor epoll_, stop_;
  std::mutex mutex_;
  std::map<int, std::function<void()>> watched_;
  std::jthread thread_;
};

} // namespace signet::gateway
