#include "actors/admin/awaited_letters.hpp"

#include "actors/admin/letter_causes.hpp"
#include "actors/admin/letter_orders.hpp"
#include "actors/bots/scheduler/callers.hpp"
#include "actors/tracing/failures.hpp"
#include "storage/views/letters.hpp"
#include "storage/views/read.hpp"

namespace signet {
namespace {

std::vector<std::uint64_t> select_letters(const storage::read_txn& txn, const permalink& bot, const permalink& user,
                                          const std::function<bool(const storage::invocation_phase&)>& is_wanted) {
  std::vector<std::uint64_t> out;
  storage::scan<storage::table::invocation_states>(
      txn, storage::encode_key(storage::invocation_key{bot, user, 1}),
      [&](const storage::invocation_key& key, const storage::invocation_status& status) {
        const bool is_own = key.bot == bot && key.user == user;
        if (is_own && status.turn.state == invocation_state::dead && is_wanted(status.turn))
          out.push_back(key.letter);
        return is_own;
      });
  return out;
}

void add_letters_of_steps(const storage::read_txn& txn, const storage::invocation_key& key, const bot_party& party,
                          admin::invocations::entry& to) {
  for (const auto number : find_letters_of_invocation(txn, key.bot, key.user, party.work.suspended.value().id)) {
    const auto letter = storage::find_dead_letter(txn, key.bot, number);
    if (!letter || !letter->cause.timer.is<timers::step_attempt>() ||
        letter->cause.timer.step().wait != party.awaited.value().number)
      continue;
    to.waits_for.push_back(describe_cause_of_letter(txn, key.bot, {number, *letter}));
    to.awaited_letters.push_back({to.bot, number});
    if (!to.last_failure) {
      to.last_failure = describe_bot_failure(letter->error, letter->trace);
      to.attempts = letter->attempts;
    }
  }
}

void add_letters_of_callee(const storage::read_txn& txn, const storage::invocation_key& key, const bot_party& party,
                           const bots::actor_address& callee, admin::invocations::entry& to) {
  const auto bot = storage::find_bot_named(txn, callee.bot).value_or(permalink{});
  // A callee continues the trace of its caller.
  const auto is_in_trace = [&](const auto& phase) { return phase.trace.origin == party.status.wait.trace.origin; };
  for (const auto number : select_letters(txn, bot, id_of_actor(callee.actor), is_in_trace)) {
    const auto terms = storage::find_letter_terms(txn, bot, number).value_or(storage::letter_terms_row{}).terms;
    const auto is_listed = [&](const auto& each) { return each.bot == callee.bot && each.letter == number; };
    if (terms.owes_answer() && terms.call.bot == key.bot && terms.call.actor == key.user &&
        is_call_awaited(txn, terms.call) && std::ranges::none_of(to.awaited_letters, is_listed))
      to.awaited_letters.push_back({callee.bot, number});
  }
}

} // namespace

std::vector<std::uint64_t> find_letters_of_invocation(const storage::read_txn& txn, const permalink& bot,
                                                      const permalink& user, std::uint64_t invocation) {
  return select_letters(txn, bot, user, [&](const storage::invocation_phase& phase) { return phase.id == invocation; });
}

void add_awaited_letters(const storage::read_txn& txn, const storage::invocation_key& key, const bot_party& party,
                         admin::invocations::entry& to) {
  if (txn.count(storage::table::terms_of_letters::ref) == 0)
    return;
  add_letters_of_steps(txn, key, party, to);
  for (const auto& callee : party.awaited.value().callee_addresses(to.bot))
    add_letters_of_callee(txn, key, party, callee, to);
}

} // namespace signet
