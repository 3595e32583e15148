#pragma once
// PACE: how many blocks of files may be under way on a link. As many as fill it, and so few that nothing else waits
// behind them: the window grows while answers come as fast as they ever did, and shrinks when they queue.

#include "messages/envelope/file_tree.hpp"

namespace signet {

class pace {
public:
  /// `queue_ms`: so long others may have to wait.
  pace(std::uint32_t blocks_max, std::uint64_t queue_ms) : blocks_max_{blocks_max}, queue_ms_{queue_ms} {}

  /// Of the next request; 0: wait for an answer.
  std::uint32_t room(std::uint32_t under_way) const {
    const auto window = static_cast<std::uint32_t>(window_), piece = std::clamp(window / 3, 1U, piece_blocks_max);
    return under_way + piece <= window ? piece : 0;
  }
  void answered(std::size_t size_bytes, std::uint64_t took_ms) {
    if (size_bytes < chunk_bytes)
      return;
    fastest_ms_ = window_ < 2 ? took_ms : std::min(fastest_ms_, took_ms); // alone it has not queued behind us
    const auto blocks = static_cast<double>(size_bytes) / chunk_bytes;
    window_ = std::clamp<double>(
        window_ + (took_ms <= fastest_ms_ + fastest_ms_ / 10 + queue_ms_ ? blocks / 4 : -blocks / 2), 1, blocks_max_);
  }

private:
  std::uint32_t blocks_max_;
  std::uint64_t queue_ms_, fastest_ms_ = 0;
  double window_ = 1;
};

} // namespace signet
