#pragma once
// The fields that contract_of_journals adds to requests and results.

#include "json_fields.hpp"
#include "signet/turn.hpp"

namespace signet::bots {

/// After the cause has been written.
void write_recurrence(json& into, const recurrence& repeat);
/// Nothing: the timer does not recur.
std::optional<recurrence> read_recurrence(json_fields& from);

void write_journal_fields(json& into, const turn_request& request);
void read_journal_fields(json_fields& from, turn_request& request);
void write_journal_fields(json& into, const turn_result& result);
/// Also of a result with an error.
void write_operations(json& into, const turn_result& result);
void read_journal_fields(json_fields& from, bool failed, turn_result& result);

/// A request that runs or stops a step has no cause, time or state of its own.
json step_request_to_json(const turn_request& request);
/// False: it is another request.
bool read_step_request(json_fields& from, turn_request& request);

} // namespace signet::bots
