#include "storage/views/operator_turns.hpp"

#include "storage/views/actors.hpp"
#include "storage/views/bots.hpp"
#include "storage/views/erased.hpp"
#include "storage/views/invocations.hpp"
#include "storage/views/level.hpp"

namespace signet::storage {
namespace {

bool is_well_formed_order(const committed_content& what) {
  const auto& turn = what.turns.front();
  return what.turns.size() == 1 && what.batch.empty() && turn.what == bot_turn::outcome::done &&
         turn.marks == turn_marks{} && turn.mail.size() == 1 && id_of_actor(turn.mail.front().actor) == turn.user;
}

ec take_number(write_txn& txn, const bot_user_key& actor, std::uint64_t number) {
  auto conversation = read_conversation(txn, actor.bot, actor.user);
  if (number != conversation.turn + 1)
    return ec::version_conflict;
  if (conversation.attempts > 0 || read_open_work(txn, actor.bot, actor.user).begun)
    return ec::unavailable;
  conversation.turn = number;
  put<table::conversations>(txn, actor, conversation);
  put<table::actor_edits>(txn, actor, {number});
  return ec::ok;
}

} // namespace

ec apply_operator_turn(applying& at, const committed_content& what) {
  if (at.level < level_of_operators || !is_well_formed_order(what))
    return ec::malformed;
  auto turn = what.turns.front();
  const bot_user_key actor{what.bot, turn.user};
  if (value(find_bot(at.txn, what.bot).value_or(bot_row{}).release) == 0)
    return ec::not_found;
  if (is_erased(at.txn, turn.user))
    return ec::unknown_identity;
  if (!std::get<timers::operator_order>(turn.cause.timer.purpose()).is_call)
    if (const auto code = take_number(at.txn, actor, turn.number); code != ec::ok)
      return code;
  if (const auto& name = turn.mail.front().actor; name != actor_of_user(turn.user))
    put<table::actors>(at.txn, actor, {as_bytes(name)});
  write_effects(at.txn, what.bot, turn);
  if (turn.state)
    put<table::memory_sources>(at.txn, actor, {at.index});
  auto item = what.turns.size() + std::exchange(turn.mail, {}).size();
  write_actor_parts(at.txn, at.index, what.bot, turn, item);
  return ec::ok;
}

std::uint64_t find_last_edit(const read_txn& txn, const bot_user_key& actor) {
  return get<table::actor_edits>(txn, actor).value_or(counter_row{}).count;
}

} // namespace signet::storage
