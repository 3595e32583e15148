#pragma once
// BANK: clerks order transfers between accounts. The program is bank_program.hpp. At the end:
//
//   the accounts have gained nothing in total
//   every transfer has ended once, unless its clerk was erased or retention has deleted the order first
//   every fee was paid under one idempotency key, which no other fee has, and its debit is booked once

#include "tests/simulation/workload.hpp"

namespace signet::simulation {

class bank final : public workload {
public:
  explicit bank(world& in) : workload{in, "bank"} {}
  bots::turn_result run(std::string_view version, bots::turn_request request, bots::handler_store& handlers) override;

private:
  const bots::program& program(std::string_view version) const override;
  std::vector<std::string> next_messages(std::size_t user) override;
  bool is_personal(const std::string& actor) const override { return actor.starts_with("diary/"); }
  void check_outcome(const storage::read_txn& txn) override;

  std::map<std::int64_t, std::size_t> transfers_; ///< with their clerks
};

} // namespace signet::simulation
