#pragma once
// REFUSALS: a client learns little of why it was turned away, on purpose or because its MQTT has no words. The node's
// log says it, with what to do: the first one of a reason at once, further ones as a count. One for the process, as the
// log is; any thread.
#include "messages/events.hpp"

namespace signet {

/// `what.kind` and `what.detail` are words of this program, never of a client.
void tell_refusal(const security_event_seen& what);
/// Once a second: tells the counts that are due.
void tell_counted_refusals();
/// For a developer's terminal: each one, unless they flood it.
void tell_each_refusal();

} // namespace signet
