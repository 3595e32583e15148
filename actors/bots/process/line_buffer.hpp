#pragma once
#include <string>
#include <utility>

namespace signet {

/// Lines out of a stream.
class line_buffer {
public:
  /// `take` gets each whole line without its end. False: a line is longer than `max`.
  template <class Take>
  bool add(std::string_view data, std::size_t max, Take&& take) {
    for (auto end = data.find('\n'); end != std::string_view::npos; end = data.find('\n')) {
      rest_.append(data.substr(0, end));
      data.remove_prefix(end + 1);
      take(std::string_view{rest_});
      rest_.clear();
    }
    rest_.append(data);
    return rest_.size() <= max;
  }
  std::string take_rest() { return std::exchange(rest_, {}); }

private:
  std::string rest_;
};

} // namespace signet
