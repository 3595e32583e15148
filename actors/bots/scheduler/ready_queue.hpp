#pragma once
// The conversations whose turn may begin. Kinds of actors take turns, so a backlog in one kind delays no other.

#include "messages/ids.hpp"

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>

namespace signet {

class ready_queue {
public:
  /// `kind` is empty for the conversation with a person.
  void push(const permalink& user, std::string_view kind);
  /// Removes the oldest conversation of the next kind. Those that `fits` rejects keep their places.
  std::optional<permalink> take(const std::function<bool(const permalink&)>& fits = {});
  std::size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  std::size_t size_of(std::string_view kind) const;
  void clear();

private:
  std::map<std::string, std::deque<permalink>, std::less<>> kinds_;
  std::string served_; // the kind that was served last
  std::size_t size_ = 0;
};

} // namespace signet
