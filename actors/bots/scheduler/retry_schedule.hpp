#pragma once
// Decides whether a failed turn gets another attempt and when, and reports the failure.

#include "actors/bots/scheduler/loaded_conversation.hpp"
#include "actors/bots/scheduler/turn_in_progress.hpp"

namespace signet {

class retry_schedule {
public:
  explicit retry_schedule(scheduler_context& context) : context_{context} {}

  /// Makes the turn a failed attempt or a dead letter. True: its dead-letter handler has to run before it ends.
  bool record_failure(loaded_conversation& where, turn_in_progress& what, std::string_view error,
                      std::string_view trace, const bots::failure_rule& rule);
  /// Starts the backoff after a failure that is durable. `at_once`: an operator has cancelled the turn.
  void schedule(const permalink& user, loaded_conversation& where, bool at_once);
  /// Removes the next conversation whose backoff has ended.
  std::optional<permalink> take_due();
  steady_ms next_due() const { return waiting_.empty() ? never : waiting_.begin()->first; }
  std::size_t size() const { return waiting_.size(); }
  void clear() { waiting_.clear(); }

private:
  void report_outage(const std::string& service, const tell_of_bot& failure);

  scheduler_context& context_;
  std::multimap<steady_ms, permalink> waiting_;
  std::map<std::string, steady_ms> outages_reported_;
};

/// The most services whose outages are reported at a time.
inline constexpr std::size_t reported_outages_max = 64;

} // namespace signet
