#pragma once
// Turns the answer of an actor into the reply to a client's request.
//
// The actor's own turn usually sends it, which saves a turn and a commit. Otherwise the answer goes through the
// client's mailbox: below feature level 5, if the client is paused or erased, and if no turn has made the answer.

#include "actors/bots/scheduler/scheduler_context.hpp"

namespace signet {

/// `type` is refusal_type or failure_type.
bots::outgoing refusal_to_client(const permalink& to, std::string_view type, std::string_view sentence,
                                 const link& request);
/// It is addressed to the client or its subject. Nothing: the client gets none. `handled`: by its conversation.
std::optional<bots::outgoing> reply_to_client(scheduler_context& context, const permalink& client,
                                              inbox_position handled, const bots::actor_mail& answer, bool is_failure);
/// Appends the replies for the answers of a turn that has ended, and sets the routes of its mail.
void append_replies(scheduler_context& context, bot_turn& turn, std::vector<bots::outgoing>& messages);
/// Reverts that.
void remove_replies(bot_turn& turn, std::vector<bots::outgoing>& messages);

} // namespace signet
