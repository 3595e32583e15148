#include "diagnostics.hpp"

#include "invocation_rules.hpp"
#include "json_fields.hpp"
#include "signet/witness.hpp"

#include <algorithm>
#include <mutex>

namespace signet::bots {
namespace {

constexpr std::size_t interrupted_runs_max = 1'024, shown_message_bytes_max = 500;

thread_local print_scope* scope_of_thread = nullptr;
std::mutex interrupted_mutex;
/// The number of writes of the runs that the node will repeat, by the seeds of their turns.
std::map<decltype(turn_request::seed), std::size_t> interrupted_runs;

} // namespace

bool is_verbose(const turn_request& request) { return request.config.contains(error_messages_setting); }

std::string trace_of_failure(const turn_request& request, const std::exception_ptr& failure) try {
  std::rethrow_exception(failure);
} catch (const std::exception& why) {
  std::string message = why.what();
  if (!is_verbose(request) || describe_failure(failure).ends_with(message))
    return {};
  message.resize(std::min(message.size(), shown_message_bytes_max));
  std::ranges::replace(message, '\n', ' ');
  while (!is_utf8(message))
    message.pop_back();
  return std::string{error_message_line} + message + "\n";
} catch (...) {
  return {};
}

print_scope::print_scope(const context::parts& turn) : turn_{turn} {
  if (const auto& now = turn.course.now; is_verbose(now))
    prefix_ = "[" + (now.actor.empty() ? "user/" + turn.request.user.hex().substr(0, 8) : now.actor) + "] ";
  scope_of_thread = this;
}

print_scope::~print_scope() {
  scope_of_thread = nullptr;
  if (writes_ == 0)
    return;
  const unwitnessed allowed;
  const std::lock_guard lock{interrupted_mutex};
  interrupted_runs.erase(turn_.course.now.seed);
  if (interrupted_runs.size() >= interrupted_runs_max)
    interrupted_runs.clear();
  if (turn_.lacks_input())
    interrupted_runs.emplace(turn_.course.now.seed, writes_);
}

bool print_scope::is_repeated() {
  if (is_in_step() || turn_.running_effect)
    return false;
  if (!turn_.course.is_now() || turn_.lacks_input())
    return true;
  ++writes_;
  const std::lock_guard lock{interrupted_mutex};
  const auto earlier = interrupted_runs.find(turn_.course.now.seed);
  return earlier != interrupted_runs.end() && writes_ <= earlier->second;
}

std::string print_scope::filter(std::string_view text) {
  auto* const scope = scope_of_thread;
  if (scope != nullptr && scope->is_repeated())
    return {};
  if (scope == nullptr || scope->prefix_.empty())
    return std::string{text};
  std::string out;
  for (const char c : text) {
    if (std::exchange(scope->is_at_line_start_, c == '\n'))
      out += scope->prefix_;
    out += c;
  }
  return out;
}

} // namespace signet::bots
