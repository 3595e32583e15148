#pragma once
// The service that the steps of a job call. It sees only requests, and checks these rules:
//
//   the requests of one invocation all belong to one path through its handler
//   a step is repeated only with the same idempotency key, time, UUID and random numbers
//   a handler gets the result of the step that it waits for, and not that of another one
//   once the handler has used the result of a step, it never continues with another result of that step
//
// Every request gets a different result, and each step quotes the result of the step before it. A finished step that
// runs again therefore changes the next request. The order of arrival proves nothing, because a request from a deposed
// leader can arrive at any time.

#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace signet::simulation {

/// The body of a request. No field contains a space.
struct step_request {
  std::int64_t job = 0, position = 0;
  std::string name{}, inputs{}, previous_result = "unknown";

  std::string to_text() const;
  static step_request parse(const std::string& text);
};

class outside_service {
public:
  /// Returns the result. A violation is kept for check(), because the SDK would catch an exception.
  std::string receive(const std::string& body, const std::string& key);
  /// Nothing: that step has not been requested.
  std::optional<std::string> find_inputs(std::int64_t job, std::int64_t position) const;
  /// Throws finding.
  void check() const;
  std::uint64_t repeats() const { return requests_ - steps_.size(); }

private:
  struct first_request {
    step_request step;
    std::string key;
  };

  std::map<std::pair<std::int64_t, std::int64_t>, first_request> steps_; ///< by job and position
  std::uint64_t requests_ = 0;
  std::map<int, std::string> violations_; ///< the first of each kind, with the most serious kind first
};

} // namespace signet::simulation
