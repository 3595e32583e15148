#pragma once
// The newest lines that a bot has logged anywhere in the cluster. They are kept in memory only.

#include "messages/admin/bot_runner.hpp"

#include <deque>

namespace signet {

class bot_log {
public:
  /// Gives it the next number. Its secrets are hidden already.
  void add(admin::bot_log_line line) {
    line.number = ++newest_;
    lines_.push_back(std::move(line));
    if (lines_.size() > lines_kept)
      lines_.pop_front();
  }
  std::uint64_t newest() const { return newest_; }
  std::vector<admin::bot_log_line> after(std::uint64_t number) const {
    const auto count = std::min<std::uint64_t>(lines_.size(), newest_ - std::min(newest_, number));
    return {lines_.end() - static_cast<std::ptrdiff_t>(count), lines_.end()};
  }

private:
  static constexpr std::size_t lines_kept = 500;
  std::deque<admin::bot_log_line> lines_;
  std::uint64_t newest_ = 0;
};

} // namespace signet
