#pragma once
// Stored data: a dialogue in the state, where programs of 0.1.0 and 0.2.0 have suspended it.

#include "invocation_rules.hpp"
#include "kept.capnp.h"
#include "objects.hpp"

namespace signet::bots {

/// The state that such a program leaves instead of the first step of a journal.
inline state_value suspended_in_state(const turn_request& request, const turn_result& result) {
  const auto state = result.state.value_or(request.state);
  auto kept = state.data.empty() ? any_object{} : from_segment(state.data, 64);
  const auto step = make_step(request, result);
  auto turn = kept.build<Kept>().initPast(1)[0];
  turn.setRequest(step.request);
  turn.setSawState(step.has_state);
  turn.setAwaited(step.awaits);
  return {false, to_canonical(kept)};
}

} // namespace signet::bots
