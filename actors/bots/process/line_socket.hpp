#pragma once
// The node's end of a socket on which a running handler reads rows or asks for checkpoints, one line for each request.

#include "actors/bots/process/line_buffer.hpp"
#include "messages/util/descriptor.hpp"

#include <functional>
#include <poll.h>

namespace signet {

/// It never blocks. If the program breaks the protocol, the socket is closed, and its turns have to ask with their
/// results.
class line_socket {
public:
  explicit line_socket(std::size_t line_bytes_max) : line_bytes_max_{line_bytes_max} {}

  /// Begins with a new socket, and returns the program's end. None: errno says why.
  descriptor open();
  void close() { socket_.close(); }
  pollfd awaited() const;
  /// When poll() has reported what awaited() has named.
  void serve(const std::function<void(std::string_view)>& take);
  void send(std::string_view line);

private:
  void flush();

  std::size_t line_bytes_max_;
  descriptor socket_;
  line_buffer requests_;
  std::string unsent_; // no request is read before this has left
};

} // namespace signet
