#include "storage/views/failed_invocations.hpp"

namespace signet::storage {

invocation_end ending_of(const bot_turn& turn) {
  if (turn.what != bot_turn::outcome::set_aside)
    return turn.what == bot_turn::outcome::done ? turn.marks.ended : invocation_end::none;
  const bool is_new_failure = turn.letter && turn.letter->what != letter_kind::step && turn.cause.letter == 0;
  return is_new_failure ? invocation_end::failed : invocation_end::none;
}

void add_failed_invocation(write_txn& txn, log_index index, const permalink& bot) {
  const auto number = count_failed_invocations(txn, bot) + 1;
  put<table::failed_invocations>(txn, {bot, number}, {index});
  if (number > failed_invocations_kept)
    erase<table::failed_invocations>(txn, {bot, number - failed_invocations_kept});
}

std::uint64_t count_failed_invocations(const read_txn& txn, const permalink& bot) {
  const auto last = txn.last_with_prefix(table::failed_invocations::ref, bot.view());
  return last ? decode_key<table::failed_invocations>(*last).number : 0;
}

log_index find_failed_record(const read_txn& txn, const permalink& bot, log_index before) {
  const auto index_of = [&](std::uint64_t number) {
    return get<table::failed_invocations>(txn, {bot, number}).value_or(index_row{}).index;
  };
  // The indexes rise with the numbers, and a row that is no longer kept reads as 0.
  std::uint64_t low = 0, high = count_failed_invocations(txn, bot);
  while (low < high)
    if (const auto middle = high - (high - low) / 2; index_of(middle) < before)
      low = middle;
    else
      high = middle - 1;
  return index_of(low);
}

} // namespace signet::storage
