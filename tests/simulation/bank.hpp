#pragma once
// BANK: keyed actors in a run. Clerks order transfers while an operator deploys, rolls back, erases a clerk, and
// retries dead letters. The program is bank_program.hpp, and the SDK runs it. At the end:
//
//   the accounts have gained nothing in total
//   every acknowledged transfer has ended once, unless its clerk was erased or retention has deleted the order first
//   every fee was paid under one idempotency key, which no other fee has, and its debit is booked once
//   no journal, pin or mail is left

#include "signet/turn.hpp"
#include "tests/simulation/world.hpp"

namespace signet::simulation {

class bank {
public:
  explicit bank(world& in);
  static const character& identity();

  /// The service outside. Nothing: it is away, before or after it has taken the payment.
  std::optional<bots::http_response> pay(const bots::http_wanted& request);
  /// Whether the effect of a turn fails.
  bool is_printer_away() { return !world_.quiet() && how_.percent(25); }
  /// Why there is still something to do; nothing: there is not.
  std::optional<std::string> find_unfinished(const storage::read_txn& txn) const;
  /// Throws finding.
  void check(const storage::read_txn& txn) const;

private:
  void tick();
  void act(const storage::read_txn& txn);
  void order_transfer(std::size_t clerk);
  void tend_letters(const storage::read_txn& txn);
  void deploy(std::string_view version);
  /// The operator does one thing at a time.
  void operate(bytes entry, std::function<void()> then = nullptr);

  struct clerk_state {
    lane_tail tail{};
    bool is_known = false, is_sending = false, is_erased = false;
  };

  world& world_;
  chance how_;
  bool is_deployed_ = false, is_operating_ = false;
  std::array<clerk_state, 2> clerks_;
  std::int64_t last_id_ = 0;
  std::map<std::int64_t, std::size_t> acknowledged_; ///< transfer → clerk
  std::map<std::int64_t, std::string> keys_;         ///< of the fees that were paid
  std::uint64_t repairs_ = 0;
};

} // namespace signet::simulation
