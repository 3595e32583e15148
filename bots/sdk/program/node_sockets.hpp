#pragma once
// The sockets on which running handlers talk to the node, if it has opened them. Any thread may use them.

#include "program/line_io.hpp"

#include <condition_variable>
#include <mutex>

namespace signet::bots {

class row_client {
public:
  row_client();
  /// As row_source.
  bool read(turn_request& request, const rows_wanted& wanted);

private:
  std::mutex mutex_;
  const int socket_;
  line_reader answers_{socket_};
  bool is_usable_ = socket_ >= 0;
};

/// Turns wait concurrently, so that they share commits. One of their threads reads the answers for all.
class checkpoint_client {
public:
  checkpoint_client();
  /// As checkpoint_sink.
  bool record(const turn_request& request, const outside_call& result);

private:
  void read_answer(std::unique_lock<std::mutex>& lock);

  std::mutex writing_, mutex_;
  std::condition_variable changed_;
  const int socket_;
  line_reader lines_{socket_};
  std::map<std::uint64_t, bool> answers_;
  bool is_usable_ = socket_ >= 0, has_reader_ = false;
};

} // namespace signet::bots
