#pragma once
// How the client library reads the time and waits. By default it uses the system's clocks and blocks its thread. The
// gateway suspends a fiber instead, and its simulation advances a virtual clock.

#include "messages/seams.hpp"

namespace signet::client_core {

using deadline = std::chrono::steady_clock::time_point;

class runtime {
public:
  /// That of the calling thread.
  static runtime& current();
  /// For the calling thread. Null restores the default.
  static void install(runtime* replacement);

  virtual ~runtime() = default;
  virtual deadline now() const { return std::chrono::steady_clock::now(); }
  virtual wall_ms wall() const { return system_clock().wall(); }
  /// Returns whether the socket has one of these events of poll(2), or an error. Socket -1 never has any.
  virtual bool wait(int socket, short events, deadline until);
  /// True once the program is stopping. Every wait then ends at once.
  virtual bool is_interrupted() const { return false; }
};

inline deadline in(std::chrono::milliseconds time) { return runtime::current().now() + time; }
inline wall_ms local_time() { return runtime::current().wall(); }
inline void pause_for(std::chrono::milliseconds time) { runtime::current().wait(-1, 0, in(time)); }

} // namespace signet::client_core
