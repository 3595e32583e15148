#include "tests/simulation/bank.hpp"

#include "storage/views/actors.hpp"
#include "tests/simulation/bank_program.hpp"

namespace signet::simulation {

using namespace storage;

namespace {

constexpr std::int64_t accounts = 4, tellers = 3;

permalink bank_actor(const char* kind, std::int64_t key) {
  return id_of_actor(kind + ("/" + bots::typed_key{key}.encoded()));
}

/// Of one table of all actors of a kind, by transfer.
std::map<std::int64_t, std::int64_t> read_ledgers(const read_txn& txn, const char* kind, std::int64_t actors,
                                                  const std::string& table) {
  std::map<std::int64_t, std::int64_t> out;
  for (std::int64_t key = 0; key < actors; ++key)
    scan_actor_rows(txn, {bank::identity().id(), bank_actor(kind, key), table}, [&](const bot_row_change& row) {
      if (row.key.starts_with(table))
        out[std::stoll(row.key.substr(table.size()))] += ledger_amount(row.value.data);
      return true;
    });
  return out;
}

} // namespace

const bots::program& bank::program(std::string_view version) const { return bank_release(version); }

bots::turn_result bank::run(std::string_view version, bots::turn_request request, bots::handler_store& handlers) {
  return handlers.run(program(version), request, [&](auto, const auto& key, const auto& call) {
    return !world_.quiet() && how_.percent(25) ? throw bots::error{"the printer is away"} : call(key);
  });
}

std::vector<std::string> bank::next_messages(std::size_t user) {
  const auto id = std::ssize(transfers_) + 1;
  transfers_[id] = user;
  auto text = std::to_string(id);
  for (const auto end : {accounts, accounts, std::int64_t{100}})
    text += " " + std::to_string(how_.below(static_cast<std::uint64_t>(end)));
  return {text};
}

void bank::check_outcome(const read_txn& txn) {
  std::int64_t gained = 0;
  for (std::int64_t key = 0; key < accounts; ++key)
    gained +=
        ledger_amount(find_bot_memory(txn, identity().id(), bank_actor("account", key)).value_or(bot_memory{}).data);
  if (gained != 0)
    throw finding("the accounts of the bank have gained " + std::to_string(gained) + " in total");
  auto ended = read_ledgers(txn, "teller", tellers, "ended/"),
       debits = read_ledgers(txn, "account", accounts, "debits/");
  for (const auto& [id, clerk] : transfers_)
    if (ended[id] > 1 || (ended[id] == 0 && is_handled_surely(clerk)))
      throw finding("transfer " + std::to_string(id) + " has ended " + std::to_string(ended[id]) + " times");
  for (const auto& [id, key] : served_)
    if (const auto booked = debits[std::stoll(id)]; booked != 1)
      throw finding("the fee of transfer " + id + " was paid, and its debit is booked " + std::to_string(booked) +
                    " times");
  world_.count(happening::transfer_made, served_.size());
}

} // namespace signet::simulation
