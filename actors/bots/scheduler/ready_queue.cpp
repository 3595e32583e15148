#include "actors/bots/scheduler/ready_queue.hpp"

#include <algorithm>

namespace signet {
namespace {

/// Of each kind in one search, so that a host that takes nothing more does not make every search long.
constexpr std::size_t examined_max = 512;

} // namespace

void ready_queue::push(const permalink& user, std::string_view kind) {
  auto found = kinds_.find(kind);
  if (found == kinds_.end())
    found = kinds_.emplace(kind, std::deque<permalink>{}).first;
  found->second.push_back(user);
  ++size_;
}

std::optional<permalink> ready_queue::take(const std::function<bool(const permalink&)>& fits) {
  auto kind = kinds_.upper_bound(served_);
  for (auto left = size_ == 0 ? 0 : kinds_.size(); left > 0; --left, ++kind) {
    if (kind == kinds_.end())
      kind = kinds_.begin();
    auto& users = kind->second;
    const auto end = users.begin() + static_cast<std::ptrdiff_t>(std::min(users.size(), examined_max));
    const auto found = fits ? std::find_if(users.begin(), end, std::cref(fits)) : users.begin();
    if (found == end)
      continue;
    const auto user = *found;
    users.erase(found);
    --size_;
    served_ = kind->first;
    return user;
  }
  return std::nullopt;
}

std::size_t ready_queue::size_of(std::string_view kind) const {
  const auto found = kinds_.find(kind);
  return found == kinds_.end() ? 0 : found->second.size();
}

void ready_queue::clear() {
  kinds_.clear();
  size_ = 0;
}

} // namespace signet
