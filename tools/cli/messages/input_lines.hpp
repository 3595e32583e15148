#pragma once
// Splits input into lines of UTF-8, either whole or while it arrives.

#include "messages/errors.hpp"

#include <chrono>
#include <string>
#include <vector>

namespace signet::cli {

/// Splits the consecutive blocks of one input. Each block but the last must end with a line feed.
class line_splitter {
public:
  /// Lines of another type than text may hold any bytes. From the first block that is not UTF-8 text, they keep a
  /// carriage return at their end.
  explicit line_splitter(bool is_text) : is_text_{is_text} {}

  /// configuration: text is not UTF-8. The error says which lines were sent.
  result<std::vector<std::string>> split(std::string_view block);
  std::size_t line_count() const { return line_count_; }

private:
  bool is_text_;
  bool is_binary_ = false;
  std::size_t line_count_ = 0;
};

/// Reads lines from a file descriptor, and holds less than 1 MiB of its input.
class line_reader {
public:
  line_reader(int descriptor, bool is_text) : descriptor_{descriptor}, splitter_{is_text} {}

  /// Waits at most `timeout` for input, and returns the complete lines among what is available. There may be none.
  result<std::vector<std::string>> read(std::chrono::milliseconds timeout);
  /// Whether the end of the input has been read.
  bool has_ended() const { return has_ended_; }

private:
  status fill(std::chrono::milliseconds timeout);

  int descriptor_;
  line_splitter splitter_;
  bool has_ended_ = false;
  std::string pending_;
};

} // namespace signet::cli
