#pragma once
// SHOP: the order saga of bots/saga. Customers supply and order items, pay, cancel, and ask for the status. The
// simulator adds rows to each turn that note what it has done, so the notes are committed exactly as often as the turn.
// At the end:
//
//   every unit that was supplied is in stock or is held by an order
//   every order has ended once, as confirmed or failed, unless it was cancelled before its start or its customer was
//   erased
//   a confirmed order was paid and holds all its items, and any other order holds none
//   an order was cancelled only if its customer or the operator asked for that, or its customer was erased
//   no query has shown an outcome that did not last

#include "tests/simulation/workload.hpp"

namespace signet::simulation {

class shop final : public workload {
public:
  explicit shop(world& in) : workload{in, "shop"} {}
  bots::turn_result run(std::string_view version, bots::turn_request request, bots::handler_store& handlers) override;

private:
  struct order {
    std::size_t customer = 0;
    std::vector<std::string> items;
    bool is_paid = false, is_cancelled = false;
  };

  const bots::program& program(std::string_view version) const override;
  std::vector<std::string> next_messages(std::size_t user) override;
  bool is_personal(const std::string&) const override { return true; }
  void check_outcome(const storage::read_txn& txn) override;

  std::string place_order(std::size_t customer);
  std::string follow_up(std::size_t customer, const std::string& id);
  void check_stock(const storage::read_txn& txn, const std::vector<std::string>& notes);
  void check_order(const storage::read_txn& txn, const std::vector<std::string>& notes, const std::string& id);

  std::map<std::string, order> orders_;
};

} // namespace signet::simulation
