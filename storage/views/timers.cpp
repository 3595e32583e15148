#include "storage/views/timers.hpp"

#include "storage/views/actors.hpp"

namespace signet::storage {

void put_timer(write_txn& txn, const permalink& bot, const permalink& user, const bot_timer& timer) {
  put<table::bot_timers>(txn, {bot, timer.due, user, timer.name.stored()}, {timer.payload});
  put<table::bot_timer_names>(txn, {bot, user, timer.name.stored()}, {timer.due});
}

void erase_timer(write_txn& txn, const permalink& bot, const permalink& user, const timer_name& name,
                 bool keeps_origin) {
  const bot_timer_name_key key{bot, user, name.stored()};
  if (auto due = get<table::bot_timer_names>(txn, key)) {
    if (!keeps_origin)
      erase_timer_origin(txn, bot, user, name, due->due);
    erase<table::bot_timers>(txn, {bot, due->due, user, name.stored()});
    erase<table::bot_timer_names>(txn, key);
  }
}

void erase_timer_origin(write_txn& txn, const permalink& bot, const permalink& user, const timer_name& name,
                        wall_ms due) {
  if (name.is<timers::wait_deadline>())
    return;
  if (const actor_row_key key{bot, user, name.origin_key(due)}; get<table::actor_rows>(txn, key))
    erase_actor_row(txn, key);
}

bytes take_timer(write_txn& txn, const permalink& bot, const bot_turn& turn) {
  const auto timer = get<table::bot_timers>(txn, {bot, turn.cause.due, turn.user, turn.cause.timer.stored()});
  auto payload = timer ? to_bytes(timer->raw) : bytes{};
  erase_timer(txn, bot, turn.user, turn.cause.timer, turn.what == bot_turn::outcome::set_aside);
  return payload;
}

} // namespace signet::storage
