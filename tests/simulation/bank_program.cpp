#include "tests/simulation/bank_program.hpp"

#include "tests/simulation/bank.capnp.h"

#include <nlohmann/json.hpp>
#include <sstream>

namespace signet::simulation {
namespace {

using namespace std::chrono_literals;
using bots::call_failed, bots::context, bots::dialogue;

struct transfer_order {
  std::string verb;
  std::int64_t id = 0, from = 0, to = 0, amount = 0;
};

transfer_order read_transfer(std::string_view text) {
  transfer_order out;
  std::istringstream{std::string{text}} >> out.id >> out.from >> out.to >> out.amount >> out.verb;
  return out;
}

void add_to(Ledger::Builder ledger, std::int64_t amount) { ledger.setAmount(ledger.getAmount() + amount); }

dialogue run_transfer(context& c, bool checks_first, bool is_broken) {
  const std::string text{c.text()};
  const auto order = read_transfer(text);
  bool is_debited = false;
  try {
    if (checks_first)
      co_await c.call("account", order.from, c.impersonal(text + " check"));
    co_await c.call("account", order.from, c.impersonal(text + " debit"), 300ms);
    is_debited = true;
    if (is_broken && order.amount % 3 == 0)
      throw bots::error{"a bug"};
    co_await c.call("account", order.to, c.impersonal(text + " check"));
  } catch (const call_failed&) {
    if (!is_debited) // a debit that is late may still count
      c.tell("account", order.from, c.impersonal(text + " undo"));
  }
  if (is_debited)
    c.tell("account", order.to, c.impersonal(text + " credit"));
  add_to(c.table<Ledger>("ended").change(order.id), 1);
}

void book(context& c, const char* request_name) {
  const auto order = read_transfer(c.text());
  const auto debits = c.table<Ledger>("debits");
  if (order.verb == "debit") {
    c.http(request_name, {.url = "https://fees.invalid/", .method = "POST", .body = std::to_string(order.id)});
    c.effect("receipt", [] { return "printed"; });
    add_to(debits.change(order.id), 1);
    add_to(c.state<Ledger>(), -order.amount);
  } else if (order.verb == "credit" || (order.verb == "undo" && debits.find(order.id))) {
    add_to(c.state<Ledger>(), order.amount);
  }
}

class bank_declaration final : public bots::program {
public:
  explicit bank_declaration(std::string_view release) : program{"bank"} {
    const bool is_second = release.starts_with('2'), is_broken = release.ends_with("broken");
    version(release);
    attempts(100);
    parallel(4);
    on_text([](context& c) {
      c.tell("teller", read_transfer(c.text()).id % 3, c.impersonal(c.text()));
      c.tell("diary", 0, c.text());
    });
    actor_kind("diary").on_text(
        [](context& c) { c.table<Ledger>("orders").put(read_transfer(c.text()).id, c.user()); });
    actor_kind("account").on_text([=](context& c) { book(c, is_second ? "charge" : "pay"); });
    auto& teller = actor_kind("teller");
    teller.on_text([=](context& c) { return run_transfer(c, is_second, is_broken); });
    teller.attempts(2);
    teller.on_dead_letter(is_second ? skip : pause);
  }
};

} // namespace

const bots::program& bank_release(std::string_view version) {
  static std::map<std::string, bank_declaration, std::less<>> all;
  return all.try_emplace(std::string{version}, version).first->second;
}

std::int64_t ledger_amount(bytes_view stored) {
  return stored.empty() ? 0
                        : std::stoll(nlohmann::json::parse(bots::show_state(stored)).at("fields").value("amount", "0"));
}

} // namespace signet::simulation
