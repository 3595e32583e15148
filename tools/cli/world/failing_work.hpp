#pragma once
// Follows the turns and steps of one bot that are being retried: to decide how far the clock moves by itself, and to
// explain a missing message.

#include "actors/bots/scheduler/bot_ports.hpp"
#include "storage/lmdb/environment.hpp"

#include <map>

namespace signet::world {

class failing_work {
public:
  explicit failing_work(const permalink& bot) : bot_{bot} {}

  void note_result(const bots::turn_request& request, const bots::turn_result& result);
  void note_report(const tell_of_bot& report);

  /// Whether a retry is pending that a number of attempts limits. Other retries can take hours.
  bool has_counted_retry(const storage::read_txn& txn);
  /// For each actor or conversation with a failing step.
  std::map<permalink, std::string> describe_steps(const storage::read_txn& txn);
  /// The newest report of an outage.
  const std::string& outage() const { return outage_; }

private:
  struct step {
    bool is_counted = false;
    std::string error{}; ///< empty: it has not failed
  };

  void forget_uncounted_errors(const permalink& user);
  void forget_finished(const storage::read_txn& txn);

  permalink bot_;
  std::map<permalink, std::uint32_t> counted_turns_; // the newest attempts that have failed other than by an outage
  std::map<permalink, std::map<std::uint32_t, step>> steps_; // of the current waits, until they have an outcome
  std::string outage_;
};

} // namespace signet::world
