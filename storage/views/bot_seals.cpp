#include "storage/views/bot_seals.hpp"

#include "storage/views/read.hpp"

namespace signet::storage {
namespace {

/// The last index that a tree head covers.
std::optional<log_index> find_sealed_end(const read_txn& txn) {
  const auto found = txn.last_with_prefix(table::tree_heads::ref, {});
  return found ? std::optional{decode_key<table::tree_heads>(*found).index} : std::nullopt;
}

bot_seal_key key_of(const permalink& bot, const permalink& user, const sealed_place& seal) {
  return {bot, seal.asked, user, seal.index, seal.leaf};
}

} // namespace

void ask_for_seals(write_txn& txn, log_index index, const permalink& bot, const bot_turn& turn,
                   std::uint32_t first_leaf) {
  for (const auto which : turn.seals) {
    sealed_place place{index, index, first_leaf + which - 1};
    if (which == 0) { // the message that came
      const auto came = read_inbox(txn, bot, turn.cause.position, 1, 1);
      if (came.empty())
        throw storage_failure(ec::corrupt, "the inbox of bot " + bot.hex() + " lacks position " +
                                               to_string(turn.cause.position) + "; run: signet verify DATA");
      place.index = came.front().index;
      place.leaf = came.front().leaves.front();
    }
    put<table::bot_seals>(txn, key_of(bot, turn.user, place), {});
  }
}

bool waits_for_seal(const read_txn& txn, const permalink& bot, const permalink& user, const sealed_place& seal) {
  const auto newest = find_sealed_end(txn);
  return newest && *newest >= seal.asked && get<table::bot_seals>(txn, key_of(bot, user, seal));
}
void end_seal(write_txn& txn, const permalink& bot, const permalink& user, const sealed_place& seal) {
  erase<table::bot_seals>(txn, key_of(bot, user, seal));
}

void cancel_seals(write_txn& txn, const permalink& bot, const permalink& user) {
  std::vector<bot_seal_key> pending;
  scan<table::bot_seals>(txn, bot.view(), [&](const bot_seal_key& key, empty_value) {
    if (key.bot == bot && key.user == user)
      pending.push_back(key);
    return key.bot == bot;
  });
  for (const auto& key : pending)
    erase<table::bot_seals>(txn, key);
}

std::vector<bot_seal_found> read_bot_seals(const read_txn& txn, const permalink& bot,
                                           const std::optional<bot_seal_found>& from, std::size_t max) {
  std::vector<bot_seal_found> out;
  const auto newest = find_sealed_end(txn);
  if (!newest)
    return out;
  const auto first = from ? key_of(bot, from->user, from->seal) : bot_seal_key{bot, {}, {}, {}, 0};
  scan<table::bot_seals>(txn, encode_key(first), [&](const bot_seal_key& key, empty_value) {
    if (key.bot != bot || key.asked > *newest || out.size() >= max)
      return false;
    if (!from || key != first)
      out.push_back({key.user, {key.asked, key.index, key.leaf}});
    return true;
  });
  return out;
}

bool waits_for_tree_head(const read_txn& txn, const permalink& bot) {
  const auto last = txn.last_with_prefix(table::bot_seals::ref, bot.view());
  const auto newest = find_sealed_end(txn);
  return last && (!newest || decode_key<table::bot_seals>(*last).asked > *newest);
}

} // namespace signet::storage
