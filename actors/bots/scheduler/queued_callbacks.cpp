#include "actors/bots/scheduler/queued_callbacks.hpp"

#include "actors/bots/scheduler/client_requests.hpp"

#include <algorithm>

namespace signet {

bool queued_callbacks::has_answer(const bot_reads::due& callback) {
  read_new_messages();
  const auto [first, last] = answers_.equal_range(callback.name.stored());
  return std::any_of(first, last, [&](const auto& each) {
    return each.second.arrival < callback.at && is_queued(each.second) && !is_blocked(each.second.sender);
  });
}

void queued_callbacks::clear() {
  read_ = {};
  answers_.clear();
}

/// Reads each waiting message at most once.
void queued_callbacks::read_new_messages() {
  const auto end = context_.reads.inbox_end();
  if (end == read_)
    return;
  std::erase_if(answers_, [this](const auto& each) { return !is_queued(each.second); });
  const auto page = context_.rules.tasks_read;
  for (auto senders = context_.reads.users_waiting({}, page); !senders.empty();
       senders = context_.reads.users_waiting(senders.back(), page))
    for (const auto& sender : senders)
      read_queue(sender, end);
  read_ = end;
}

void queued_callbacks::read_queue(const permalink& sender, inbox_position end) {
  const auto page = context_.rules.tasks_read;
  for (auto positions = context_.reads.queue(sender, read_, page); !positions.empty();
       positions = context_.reads.queue(sender, positions.back(), page))
    for (const auto position : positions) {
      if (position > end)
        return;
      const bot_cause cause{.position = position, .timer = {}, .seal = {}};
      if (auto timer = find_answered_callback(context_.reads.content_of(sender, cause, false)))
        answers_.emplace(std::move(*timer), answer{sender, position, context_.reads.arrival_of(cause)});
    }
}

bool queued_callbacks::is_queued(const answer& what) const {
  return context_.reads.queue(what.sender, inbox_position{value(what.position) - 1}, 1) == std::vector{what.position};
}

/// A timeout does not wait for such a conversation, which may itself be waiting for the actor.
bool queued_callbacks::is_blocked(const permalink& sender) const {
  const auto row = context_.reads.conversation(sender);
  return row.status != storage::conversation_status::running || row.attempts > 0 ||
         context_.reads.party(context_.standing.id, sender).awaited.has_value();
}

} // namespace signet
