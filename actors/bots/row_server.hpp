#pragma once
// The node's end of the socket on which a running handler reads rows (docs/actors.md): a line asks, and a line answers.

#include "actors/bots/line_buffer.hpp"
#include "messages/util/descriptor.hpp"

#include <functional>
#include <poll.h>

namespace signet {

/// It never blocks. If the program breaks the protocol, the socket is closed, and its turns have to ask with their
/// results.
class row_server {
public:
  /// Begins with a new socket, and returns the program's end. None: errno says why.
  descriptor open();
  pollfd awaited() const;
  /// When poll() has reported what awaited() has named.
  void serve(const std::function<std::string(std::string_view)>& answer);

private:
  void receive(const std::function<std::string(std::string_view)>& answer);

  descriptor socket_;
  line_buffer requests_;
  std::string unsent_; // no request is read before this has left
};

} // namespace signet
