#pragma once
// Splits input into lines of UTF-8, either whole or while it arrives.

#include "messages/errors.hpp"

#include <chrono>
#include <string>
#include <vector>

namespace signet::cli {

/// Lines of another type than text may hold any bytes, so their encoding is not guessed.
result<std::vector<std::string>> lines_of(const std::string& input, bool is_text);

/// Reads lines from a file descriptor, and holds less than 1 MiB of its input.
class line_reader {
public:
  line_reader(int descriptor, bool is_text) : descriptor_{descriptor}, is_text_{is_text} {}

  /// Waits at most `timeout` for input, and returns the complete lines among what is available. There may be none.
  result<std::vector<std::string>> read(std::chrono::milliseconds timeout);
  /// Whether the end of the input has been read.
  bool has_ended() const { return has_ended_; }

private:
  status fill(std::chrono::milliseconds timeout);
  /// The size of the pending bytes up to and including their last line feed.
  std::size_t complete_size(std::string_view line_feed) const;
  void remember_encoding(const std::string& block, std::string_view line_feed);

  int descriptor_;
  bool is_text_;
  bool has_ended_ = false;
  std::string pending_;
  /// One line that has all the features of the earlier blocks by which lines_of() recognises an encoding. It is decoded
  /// in front of each later block, so that the block is read as a continuation. Empty before the first block.
  std::string sample_;
  std::size_t line_count_ = 0;
};

} // namespace signet::cli
