#include "tests/simulation/bank.hpp"

#include "invocation_rules.hpp"
#include "signet/turn_json.hpp"
#include "storage/views/actors.hpp"
#include "storage/views/invocations.hpp"
#include "storage/views/level.hpp"
#include "tests/simulation/bank_program.hpp"
#include "tests/support/bot_turns.hpp"

namespace signet::simulation {

using namespace storage;

namespace {

constexpr std::int64_t accounts = 4, tellers = 3;
constexpr std::uint64_t bank_operator = 900;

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

bank::bank(world& in) : world_{in}, how_{in.seed(), 71} { tick(); }

const character& bank::identity() { return cast::get().of_bank(0); }

void bank::tick() {
  world_.at(world_.now() + how_.between(20, 120) * ms, [this] { tick(); });
  const auto leader = world_.find_leader();
  if (!leader)
    return;
  if (const auto txn = world_.store(*leader).read(); find_level(txn) >= level_of_journals)
    act(txn);
}

void bank::act(const read_txn& txn) {
  const auto what = how_.below(100);
  const auto clerk = how_.below(clerks_.size());
  if (is_deployed_ && !world_.quiet() && what < 60)
    return order_transfer(clerk);
  if (is_operating_)
    return;
  if (is_deployed_ && (world_.quiet() || what < 75))
    return tend_letters(txn);
  if (world_.quiet())
    return;
  if (!is_deployed_ || what < 90) {
    // With retention, the journal of a dead letter is deleted after two seconds, as the operator has asked.
    const bool is_broken = !world_.lets_go() && how_.percent(40);
    deploy(std::string{how_.percent(50) ? "1" : "2"} + (is_broken ? " broken" : ""));
  } else if (const auto releases = read_releases(txn, identity().id()); what < 97 && !releases.empty()) {
    operate(bot_ordered_entry(
        {identity().id(), bot_order_given::kind::release, value(releases[how_.below(releases.size())].index), {}}));
  } else if (auto& last = clerks_.back(); last.is_known && !last.is_sending && !std::exchange(last.is_erased, true)) {
    operate(retention_entry(
        {.what = retention_command::kind::person, .node = "n0", .who = cast::get().of_bank(clerks_.size()).id()}));
  }
}

void bank::order_transfer(std::size_t clerk) {
  auto& state = clerks_[clerk];
  const auto& who = cast::get().of_bank(1 + clerk);
  if (state.is_erased || std::exchange(state.is_sending, true))
    return;
  if (!state.is_known)
    return world_.insist({who.identity_entry, false, true}, bank_operator + 1 + clerk,
                         [&state](std::size_t, const entry_result&) {
                           state.is_known = true;
                           state.is_sending = false;
                         });
  message_draft draft;
  draft.cluster = the_cluster;
  draft.author = who.id();
  draft.recipient = identity().id();
  draft.time = wall_ms{1};
  auto text = std::to_string(++last_id_);
  for (const auto end : {accounts, accounts, std::int64_t{100}})
    text += " " + std::to_string(how_.below(static_cast<std::uint64_t>(end)));
  draft.body = to_bytes(as_bytes(text));
  const auto message = make_message(draft, state.tail).value();
  const auto entry = batch_entry(make_batch(who.sign, std::span{&message, 1}).value().serialised);
  world_.insist({entry, false, true}, bank_operator + 1 + clerk,
                [this, clerk, id = last_id_](std::size_t, const entry_result& said) {
                  if (!said.outcomes.at(0).good())
                    throw finding("the order of a clerk was refused: " + std::string{name(said.outcomes.at(0).code)});
                  clerks_[clerk].is_sending = false;
                  acknowledged_[id] = clerk;
                });
}

/// Only the repaired release of its own version can resume a letter. While there are faults, the operator also tries
/// others.
void bank::tend_letters(const read_txn& txn) {
  const auto letters = read_dead_letters(txn, identity().id(), 0, SIZE_MAX);
  if (letters.empty())
    return;
  const auto& letter = letters[how_.below(letters.size())];
  const auto& error = letter.row.error;
  const bool is_expected = error == "a bug" || error == bots::late_answer_error ||
                           error.starts_with("this version of the bot does not go on") ||
                           find_actor_name(txn, identity().id(), letter.row.user).starts_with("diary/");
  if (!is_expected)
    throw finding("the bank has a dead letter: " + error);
  if (error.starts_with("this version") && letter.row.attempts <= 2)
    throw finding("an invocation has not continued on its own release: " + error);
  const auto order = [&](bot_order_given::kind what) {
    return bot_ordered_entry({identity().id(), what, letter.number, {}});
  };
  if (bots::is_rejection(error))
    return operate(order(bot_order_given::kind::drop));
  if (txn.count(table::letter_retries::ref) > 0)
    return;
  const auto begun_on = find_invocation_of_letter(txn, identity().id(), letter.row.user, letter.number)
                            .value_or(invocation_row{})
                            .release;
  const auto version_of = [&](log_index release) {
    return bots::read_manifest(find_release(txn, identity().id(), release).value().manifest).version;
  };
  const auto fitting = version_of(begun_on).substr(0, 1);
  if (version_of({}) != fitting && (world_.quiet() || ++repairs_ % 2 == 0))
    return deploy(fitting);
  world_.count(happening::letter_retried);
  operate(order(bot_order_given::kind::retry));
}

void bank::deploy(std::string_view version) {
  const auto manifest = bots::to_text(bank_release(version).manifest());
  operate(bot_deployed_entry(testing::deployment_of(identity().version, "bank", manifest)),
          [this] { is_deployed_ = true; });
}

void bank::operate(bytes entry, std::function<void()> then) {
  is_operating_ = true;
  world_.insist({std::move(entry), false, true}, bank_operator,
                [this, then = std::move(then)](std::size_t, const entry_result&) {
                  is_operating_ = false;
                  if (then)
                    then();
                });
}

std::optional<bots::http_response> bank::pay(const bots::http_wanted& request) {
  if (!world_.quiet() && how_.percent(15))
    return std::nullopt;
  const auto id = std::stoll(request.request.body);
  if (keys_.try_emplace(id, request.key).first->second != request.key)
    throw finding("the fee of transfer " + std::to_string(id) + " was paid under two idempotency keys");
  if (std::ranges::count_if(keys_, [&](const auto& each) { return each.second == request.key; }) > 1)
    throw finding("two fees were paid under one idempotency key");
  return !world_.quiet() && how_.percent(15) ? std::nullopt : std::optional{bots::http_response{}};
}

std::optional<std::string> bank::find_unfinished(const read_txn& txn) const {
  if (!read_users_waiting(txn, identity().id(), {}, 1).empty())
    return "the bank has not read all orders";
  for (const auto where : {table::mail::ref, table::dead_letters::ref, table::invocations::ref, table::begun_turns::ref,
                           table::bot_timers::ref})
    if (txn.last_with_prefix(where, identity().id().view()))
      return "the bank has rows in the table " + std::string{where.name};
  return std::nullopt;
}

void bank::check(const read_txn& txn) const {
  std::int64_t gained = 0;
  for (std::int64_t key = 0; key < accounts; ++key)
    gained +=
        ledger_amount(find_bot_memory(txn, identity().id(), bank_actor("account", key)).value_or(bot_memory{}).data);
  if (gained != 0)
    throw finding("the accounts of the bank have gained " + std::to_string(gained) + " in total");
  auto ended = read_ledgers(txn, "teller", tellers, "ended/"),
       debits = read_ledgers(txn, "account", accounts, "debits/");
  for (const auto& [id, clerk] : acknowledged_)
    if (ended[id] > 1 || (ended[id] == 0 && !clerks_[clerk].is_erased && !world_.lets_go()))
      throw finding("transfer " + std::to_string(id) + " has ended " + std::to_string(ended[id]) + " times");
  for (const auto& [id, key] : keys_)
    if (debits[id] != 1)
      throw finding("the fee of transfer " + std::to_string(id) + " was paid, and its debit is booked " +
                    std::to_string(debits[id]) + " times");
  scan<table::actor_rows>(txn, {}, [](const actor_row_key& key, const actor_row&) {
    return is_key_of_node(key.key) ? throw finding("the bank has left the journal row " + key.key) : true;
  });
  world_.count(happening::transfer_made, keys_.size());
}

} // namespace signet::simulation
