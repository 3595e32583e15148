#pragma once
// RECENT BLOCKS: verified blocks in memory for a few seconds, so that they need not be read, decrypted and hashed
// again.

#include "messages/envelope/file_tree.hpp"
#include "messages/seams.hpp"

#include <deque>
#include <map>

namespace signet {

class recent_blocks {
public:
  explicit recent_blocks(std::size_t bytes_max) : bytes_max_{bytes_max} {}

  /// Whole blocks. The oldest ones are dropped to make room.
  void add(const digest& file, std::uint32_t first, bytes blocks, steady_ms now);
  /// From `first` to the end of the piece that holds it; empty if none does. Valid until the next change.
  bytes_view piece_from(const file_name& file, std::uint32_t first) const;
  std::optional<bytes> find(const file_name& file, std::uint32_t first, std::uint32_t count) const;
  void expire(steady_ms now);

private:
  using position = std::pair<digest, std::uint32_t>;
  void drop_oldest();

  std::size_t bytes_max_, size_bytes_ = 0;
  std::map<position, bytes> pieces_;
  std::deque<std::pair<steady_ms, position>> by_age_;
};

} // namespace signet
