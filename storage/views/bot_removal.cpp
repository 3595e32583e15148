#include "storage/views/bot_removal.hpp"

#include "storage/views/actors.hpp"
#include "storage/views/bots.hpp"
#include "storage/views/erased.hpp"

namespace signet::storage {
namespace {

constexpr std::size_t rows_per_removal_max = 20'000;

/// The keys of these tables begin with the bot, and no other table refers to their rows.
constexpr std::array plain_tables{
    table::bot_states::ref,         table::memory_sources::ref,   table::actor_edits::ref,
    table::bot_timers::ref,         table::bot_timer_names::ref,  table::mail::ref,
    table::mailboxes::ref,          table::actors::ref,           table::invocations::ref,
    table::begun_turns::ref,        table::dead_letters::ref,     table::letter_retries::ref,
    table::resting_letters::ref,    table::terms_of_letters::ref, table::letter_counts::ref,
    table::failed_invocations::ref, table::bot_seals::ref,        table::presence_changes::ref,
    table::presence_watches::ref,   table::bot_settings::ref,     table::invocation_states::ref,
    table::invocation_order::ref};

template <class Table>
void each_row_of(const read_txn& txn, const permalink& bot, const auto& visit) {
  scan<Table>(txn, bot.view(), [&, rows = txn.rows_so_far()](const auto& key, const auto& found) {
    if (key.bot == bot)
      visit(key, found);
    txn.forget_rows(rows);
    return key.bot == bot;
  });
}

template <class Table>
std::uint64_t count_rows(const read_txn& txn, const permalink& bot) {
  std::uint64_t out = 0;
  each_row_of<Table>(txn, bot, [&](const auto&, const auto&) { ++out; });
  return out;
}

conversation_row only_numbers(const conversation_row& row) {
  conversation_row out;
  out.turn = row.turn;
  out.handled = row.handled;
  return out;
}

/// False: rows remain.
bool delete_some_rows(write_txn& txn, const permalink& bot) {
  auto budget = rows_per_removal_max;
  const auto take = [&](table_ref where) {
    return budget > 0 && --budget > 0 ? txn.last_with_prefix(where, bot.view()) : std::nullopt;
  };
  while (const auto last = take(table::bot_queue::ref)) {
    const auto key = decode_key<table::bot_queue>(*last);
    auto conversation = read_conversation(txn, bot, key.user);
    conversation.handled = std::max(conversation.handled, key.last);
    put<table::conversations>(txn, {bot, key.user}, conversation);
    erase<table::bot_queue>(txn, key);
  }
  while (const auto last = take(table::actor_rows::ref))
    erase_actor_row(txn, decode_key<table::actor_rows>(*last));
  for (const auto where : plain_tables)
    while (const auto last = take(where))
      txn.erase(where, last->key);
  return budget > 0;
}

} // namespace

bool is_removed_bot(const read_txn& txn, const permalink& who) {
  const auto row = find_bot(txn, who);
  return row && value(row->release) == 0;
}

bool is_removal_unfinished(const read_txn& txn, const permalink& bot) {
  return is_removed_bot(txn, bot) && txn.last_with_prefix(table::bot_releases::ref, bot.view());
}

void remove_bot(write_txn& txn, const permalink& bot, bot_row& row) {
  bot_row removed;
  removed.letters = row.letters;
  removed.name = row.name;
  row = removed;
  clear_inbox(txn, bot, read_inbox_head(txn, bot));
  if (!delete_some_rows(txn, bot))
    return;
  std::vector<std::pair<bot_user_key, conversation_row>> unfinished;
  each_row_of<table::conversations>(txn, bot, [&](const bot_user_key& key, const conversation_row& found) {
    if (found != only_numbers(found))
      unfinished.emplace_back(key, only_numbers(found));
  });
  for (const auto& [key, numbers] : unfinished)
    put<table::conversations>(txn, key, numbers);
  for (const auto& each : read_releases(txn, bot))
    forget_release(txn, bot, each.index);
}

bot_holdings count_holdings(const read_txn& txn, const permalink& bot) {
  bot_holdings out{.mail = count_rows<table::mailboxes>(txn, bot),
                   .dead_letters = count_rows<table::dead_letters>(txn, bot),
                   .states = count_rows<table::bot_states>(txn, bot),
                   .settings = count_rows<table::bot_settings>(txn, bot),
                   .releases = count_rows<table::bot_releases>(txn, bot)};
  each_row_of<table::bot_queue>(txn, bot, [&](const bot_queue_key& key, const bot_queue_row& run) {
    out.messages +=
        value(key.last) - std::max(value(run.first) - 1, value(read_conversation(txn, bot, key.user).handled));
  });
  each_row_of<table::bot_timer_names>(txn, bot, [&](const bot_timer_name_key& key, const due_row&) {
    if (const timer_name name{key.name}; !name.is_of_node())
      ++out.timers;
    else if (name.is<timers::delayed_tell>())
      ++out.mail;
  });
  each_row_of<table::invocations>(
      txn, bot, [&](const invocation_key& key, const invocation_row&) { out.invocations += key.letter == 0; });
  each_row_of<table::actor_rows>(
      txn, bot, [&](const actor_row_key& key, const actor_row&) { out.rows += !is_key_of_node(key.key); });
  return out;
}

} // namespace signet::storage
