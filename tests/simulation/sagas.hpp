#pragma once
// SAGAS: users book the trips of sagas_program.hpp, and cancel some. They meet broken releases, declines, outages and
// timeouts. The operator handles each dead letter as the admin API advises, and never forces a retry. At the end:
//
//   every trip has a result, a refusal that its user or its caller has heard, a cancellation, or was listed
//   a booked trip has all its operations in force, and any other trip has none
//   every operation has run once, or under one idempotency key that no other has, and no account has run one after its
//   undo
//   what a caller has heard agrees with the books, and a trip that was booked after its caller gave up was listed
//
// The books may be unbalanced only where a dead letter says that erasure or retention has deleted a journal or an undo.

#include "tests/simulation/sagas_program.hpp"
#include "tests/simulation/workload.hpp"

namespace signet::simulation {

class sagas final : public workload {
public:
  explicit sagas(world& in)
      : workload{in,
                 "sagas",
                 {.level_min = storage::level_of_outcomes, .broken_percent = 80, .early_erasure_percent = 40}} {}
  bots::turn_result run(std::string_view version, bots::turn_request request, bots::handler_store& handlers) override;
  bots::handler_store::prepared_step prepare_step(std::string_view version, bots::turn_request request,
                                                  bots::handler_store& handlers) override;

private:
  struct ordered_trip {
    trip it;
    std::size_t user = 0;
    bool is_cancelled_by_user = false;
    bool is_repaired = false;      ///< the operator has seen one of its dead letters
    bool is_reported = false;      ///< a dead letter has said that it has failed
    bool is_reported_late = false; ///< one has said that its answer was late
    bool is_reported_deleted = false;
    bool is_cancelled_at_letter = false;
    std::map<int, std::string> keys{}; ///< of the steps that the service has executed, by place
    std::set<std::string> notes{};
  };

  const bots::program& program(std::string_view version) const override { return sagas_release(version); }
  std::vector<std::string> next_messages(std::size_t user) override;
  bool is_personal(const std::string&) const override { return true; }
  bool may_cancel(const std::string& actor) const override;
  void tend_letter(const storage::environment& store, const storage::dead_letter_found& letter) override;
  void check_outcome(const storage::read_txn& txn) override;

  trip draw_trip(std::size_t user);
  /// Throws as a step does.
  std::string call_service(const std::string& body, const std::string& key);
  void note_report(const std::string& actor, letter_kind kind, const std::string& reason);
  void check_books(const ordered_trip& ordered);
  void check_ending(const ordered_trip& ordered, const std::string& refusals);
  void check_caller(const ordered_trip& ordered) const;
  bool was_cancel_requested(const ordered_trip& ordered) const;

  std::map<std::int64_t, ordered_trip> trips_;
  std::set<std::string> keys_, accounts_with_deleted_mail_;
  std::optional<std::string> violation_; ///< kept for the end, because the SDK would catch an exception
};

} // namespace signet::simulation
