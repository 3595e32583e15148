#pragma once
// Tells a message that is sent again from another one under the same number, when the record of that number is pruned.
//
// A lane always keeps the link of its last message, and each message names the link of the one before. So a message
// with a pruned number is a duplicate if later messages of its batch lead from it to a link that the lane still has.
// Nothing else proves it.

#include "messages/envelope/batch.hpp"
#include "storage/views/lane_judge.hpp"

#include <functional>
#include <set>

namespace signet::storage {

/// For one batch.
class proven_links {
public:
  using message_at = std::function<message_view(std::size_t leaf)>;
  /// The link under this number in the lane to that recipient; zero if it is pruned or not used yet.
  using link_at = std::function<link(const permalink& recipient, lane_number n)>;

  proven_links(std::size_t messages, const message_at& message, const link_at& known) {
    for (auto leaf = messages; leaf > 0; --leaf)
      if (const auto each = message(leaf - 1);
          !each.problem && (links_.contains(each.link) || known(each.header.recipient, each.header.n) == each.link))
        links_.insert({each.link, each.header.previous});
  }

  /// What lane_judge is told about the pruned number of this message.
  standing_message under_number_of(const link& message) const { return {links_.contains(message) ? message : link{}}; }

private:
  std::set<link> links_;
};

} // namespace signet::storage
