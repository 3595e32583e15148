#pragma once
// A signal is a tell or call that a suspended handler has asked for by its type. It overtakes the other mail of the
// actor, and stays ordinary mail until a turn takes it.

#include "actors/bots/scheduler/conversation_queue.hpp"

namespace signet {

/// The oldest signal for the wait of this actor. It may be a delayed tell that has yet to be parked.
std::optional<bot_cause> find_signal(scheduler_context& context, conversation_queue& queue, const permalink& user,
                                     loaded_conversation& where);

} // namespace signet
