#pragma once
// The parts of the workflow API that the saga does not use. A user sends "VERB ID SHORT PAUSE LONG" with three
// durations in milliseconds, and job/ID does what the verb says:
//
//   first    waits for the first of a short call, a long call and a pause
//   all      waits for two short calls and a sleep, but no longer than the pause
//   later    sends a short and a long delayed tell, and cancels the long one after the pause
//   cancel   makes a worker sleep long, and after the pause cancels that and a tell which has not started
//   every    runs a recurring timer twice
//   http     sends three requests together, and then takes the first response of two more
//   steps    calls outside_service.hpp several times before a timed call, and directly after its answer, its timeout or
//            a cancellation
//   lone     awaits one step after another, and at the end notes the clock, UUID and random numbers that each was given
//   chat     (in the conversation) does the same, and also sends these values in a reply before each step
//   ask      (in the conversation) asks a question, and takes the next message as the answer unless the pause ends
//   first
//
// Handlers record what they do in the table "notes", under keys "WHAT ID #RANDOM". A note that begins with "wrong" says
// that a handler has seen something that the API rules out.

#include "signet/bot.hpp"

namespace signet::simulation {

/// Jobs with this long duration send impersonal mail. Their long work ends only if it is cancelled.
inline constexpr std::int64_t job_hour_ms = 3'600'000;

inline constexpr std::string_view steps_url = "https://steps.invalid/";

inline constexpr int job_lone_steps = 12;
inline constexpr int job_signals = 4; ///< of each job with the verb "signals"

/// How a note or a reply states the inputs of a step.
inline std::string quote_inputs(std::int64_t position, const std::string& inputs) {
  return "inputs " + std::to_string(position) + " " + inputs;
}

const bots::program& jobs_program();

} // namespace signet::simulation
