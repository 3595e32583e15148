// Creates steps (c.run), and runs their functions.
#include "diagnostics.hpp"
#include "json_fields.hpp"
#include "signet/witness.hpp"
#include "step_rules.hpp"

#include <cassert>

namespace signet::bots {
namespace {

constexpr const char* context_in_step_error =
    "a step can use only the const functions of the context; return a result, or refuse with call_failed";

enum class step_state : std::uint8_t { none, running, has_used_context };
thread_local step_state step_of_thread = step_state::none;
thread_local const progress_sink* progress_of_thread = nullptr; ///< valid while a step runs
thread_local const turn_request* request_of_thread = nullptr;   ///< the same

actor_mail call_step(const step_function& step, const outside_world& outside, const std::stop_token& stop) {
  actor_mail out{.kind = mail_kind::answer, .actor = std::string{step_sender}, .type = "text"};
  const auto call = [&](const std::string& key) { return std::string{as_text(step.work(key, stop).body)}; };
  try {
    out.body = to_bytes(as_bytes(outside ? outside(step.name, step.key, call) : call(step.key)));
  } catch (const call_failed& why) {
    out.kind = mail_kind::refusal;
    out.body = to_bytes(as_bytes(std::string_view{why.what()}));
  }
  return out;
}

} // namespace

bool is_in_step() { return step_of_thread != step_state::none; }

const turn_request& request_of_step() {
  assert(is_in_step());
  return *request_of_thread;
}

void need_no_step() {
  if (!is_in_step())
    return;
  step_of_thread = step_state::has_used_context;
  throw error{context_in_step_error};
}

turn_result run_step(const context::parts& turn, const turn_request& request, const step_function& step,
                     const outside_world& outside, const progress_sink& progress, const std::stop_token& stop) {
  const unwitnessed allowed;
  turn_result out;
  out.rule.outage = step.name;
  step_of_thread = step_state::running;
  progress_of_thread = &progress;
  request_of_thread = &request;
  const print_scope prints{turn};
  try {
    out.mail.push_back(call_step(step, outside, stop));
  } catch (...) {
    out.error = describe_failure(std::current_exception());
    out.trace = trace_of_failure(request, std::current_exception());
  }
  if (std::exchange(step_of_thread, step_state::none) == step_state::has_used_context)
    out.error = context_in_step_error;
  else if (!out.error && out.mail.front().body.size() > mail_bytes_max)
    out.error = "its result has " + std::to_string(out.mail.front().body.size()) + " bytes, and " +
                std::to_string(mail_bytes_max) + " are allowed; store it elsewhere, and return a reference";
  else
    return out;
  out.rule.attempts = 1;
  return out;
}

void context::progress(std::string_view text) const {
  if (!is_in_step())
    throw error{"c.progress works only in the function of a step; use c.run, or send a message"};
  constexpr std::size_t part_bytes = progress_bytes_max / 4; // an invalid byte is replaced by three
  for (std::size_t size = 0; *progress_of_thread && !text.empty(); text.remove_prefix(size)) {
    size = std::min(text.size(), part_bytes);
    while (size < std::min(text.size(), part_bytes + 3) && (text[size] & 0xC0) == 0x80) // within a character
      ++size;
    (*progress_of_thread)(text.substr(0, size));
  }
}

text_map context::trace_headers() const {
  if (!is_in_step())
    throw error{"c.trace_headers works only in the function of a step; c.http passes on the trace by itself"};
  return request_of_step().trace;
}

void context::prepare_step(std::string_view name, const step_options& options,
                           std::function<parcel(const std::string&, const std::stop_token&)> work) {
  parts_.need_journal("c.run");
  if (name.empty() || !is_utf8(name))
    throw error{"the name of a step must be a text that is not empty"};
  const auto timeout_ms = static_cast<std::uint64_t>(options.timeout.count());
  if (timeout_ms == 0 || timeout_ms > step_timeout_ms_max)
    throw error{"the timeout of a step must be from 1 ms to 24 hours"};
  if (options.attempts == 0U || (options.retry_for && options.retry_for->count() < 1))
    throw error{"the attempts and the retry time of a step must be at least 1"};
  const step_wanted wanted{0, timeout_ms, options.attempts.value_or(0),
                           static_cast<std::uint64_t>(options.retry_for.value_or(milliseconds{}).count()),
                           std::string{name}};
  auto step = std::make_shared<step_function>(step_function{std::string{name}, wanted, std::move(work)});
  parts_.course.waits.push_back(
      {.what = wait_state::kind::step, .duration = milliseconds::max(), .step = std::move(step)});
}

} // namespace signet::bots
