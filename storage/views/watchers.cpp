#include "storage/views/watchers.hpp"

#include "messages/envelope/keys.hpp"
#include "storage/views/level.hpp"
#include "storage/views/read.hpp"

namespace signet::storage {

std::optional<bot_grant_row> find_grant(const read_txn& txn, const bot_grant_key& which) {
  if (!which.bot.empty())
    return get<table::bot_grants>(txn, which);
  return find_watcher(txn, which.who).transform([](const watcher_row& row) { return bot_grant_row{row}; });
}

std::vector<std::pair<bot_grant_key, bot_grant_row>> read_bot_grants(const read_txn& txn, const permalink& who) {
  std::vector<std::pair<bot_grant_key, bot_grant_row>> out;
  scan<table::bot_grants>(txn, who.view(), [&](const bot_grant_key& key, const bot_grant_row& row) {
    const bool is_wanted = who.is_zero() || key.who == who;
    if (is_wanted)
      out.emplace_back(key, row);
    return is_wanted;
  });
  return out;
}

ec take_grant(write_txn& txn, log_index index, wall_ms now, const cluster_id& cluster, const watch_grant& what) {
  if (!what.bot.empty() && find_level(txn) < level_of_operators)
    return ec::malformed;
  if (!verify(what.node, label::grant, grant_content(cluster, what), what.signature))
    return ec::bad_signature;
  const auto found = find_grant(txn, {what.watcher, what.bot});
  const auto standing = found.value_or(bot_grant_row{}).standing;
  if (found && standing.step == what.step && standing.ends == what.ends && standing.node == what.node &&
      found->may_change == what.may_change)
    return ec::ok;
  const bool revokes = value(what.ends) == 0;
  if (!found && revokes)
    return ec::not_found;
  if (!find_identity(txn, what.watcher))
    return ec::unknown_identity;
  if (what.step != standing.step + 1)
    return ec::version_conflict;
  if (!revokes && what.ends <= now)
    return ec::malformed;
  if (!revokes && value(what.ends) - value(now) > grant_ms_max)
    return ec::too_large;
  const watcher_row row{what.ends, what.step, what.node, index};
  if (what.bot.empty())
    put<table::watchers>(txn, {what.watcher}, row);
  else
    put<table::bot_grants>(txn, {what.watcher, what.bot}, {row, what.may_change});
  return ec::ok;
}

} // namespace signet::storage
