#pragma once
// A job that runs again and again, as a supervised actor. It has a thread of its own, so it may block.

#include "actors/supervision/supervisor.hpp"
#include "messages/actors.hpp"

namespace signet::supervision {

using periodic_actor = caf::typed_actor<caf::reacts_to<tick_atom>>; // INTERNAL: run the job

/// Returns the pause before its next call. If it throws, the actor fails.
using periodic_job = std::function<std::chrono::microseconds()>;

/// `first_pause` follows each start.
child_spec periodic(std::string id, std::chrono::microseconds first_pause, periodic_job run);

} // namespace signet::supervision
