#pragma once
// What a sender asks about bots before it signs. It remembers the answers for a few seconds.

#include "clients/cpp/client.hpp"
#include "gateway/relay/lookup_pool.hpp"
#include "gateway/relay/submission.hpp"

#include <set>

namespace signet::gateway {

class recipient_checks {
public:
  /// Takes the publishes out whose route leads to a type that is not open to the account. The bot would refuse them
  /// only after their clients were told that they are accepted.
  status refuse_closed(client_core::client& node, std::vector<submission>& messages, std::vector<send_outcome>& into);
  /// Whether a recipient is a bot that follows presence.
  result<bool> has_watcher(client_core::client& node, std::span<const submission> messages);

private:
  void forget_old_answers();

  std::set<actor_entry_point> open_;
  std::set<permalink> not_watching_;
  client_core::deadline forgets_at_{};
};

} // namespace signet::gateway
