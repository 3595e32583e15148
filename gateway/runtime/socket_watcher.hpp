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

  /// A handle that can be watched like a socket, but uses no descriptor.
  int open_handle();
  void set_readable(int handle, bool is_readable);
  void close_handle(int handle);

private:
  void wait_for_sockets();

  descriptor epoll_, stop_;
  std::mutex mutex_;
  std::map<int, std::function<void()>> watched_;
  std::map<int, bool> handles_; // true: readable
  int last_handle_ = 0;
  std::jthread thread_;
};

} // namespace signet::gateway
