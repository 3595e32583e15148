#pragma once
// An operator's call is stored like a delayed tell that is due. Its actor sees it as the call of a client. The answer
// goes to a conversation that belongs to nobody, whose turn discards it, and the operator reads it from the log.

#include "actors/bots/records/journal.hpp"

namespace signet {

/// The user of that conversation.
const permalink& operator_caller();

/// `id`: of the mail.
std::uint64_t number_of_operator_call(std::string_view id);

} // namespace signet
