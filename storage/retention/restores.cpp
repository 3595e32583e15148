#include "storage/retention/restores.hpp"

#include "messages/envelope/key_lifetimes.hpp"
#include "storage/metadata/rows.hpp"
#include "storage/retention/redaction_plan.hpp"
#include "storage/views/pruned.hpp"

#include <charconv>

namespace signet::storage {
namespace {

/// The object of a restore event is the log index of the one before it, which is the only event of its entry.
std::optional<event_found> find_previous_restore(const read_txn& txn, const event_found& restore) {
  if (restore.event.object.size() != sizeof(log_index))
    return std::nullopt;
  const event_key key{log_index{read_u64(restore.event.object.data())}, 0};
  const auto event = key.index < restore.key.index ? get<table::security_events>(txn, key) : std::nullopt;
  return event ? std::optional{event_found{key, *event}} : std::nullopt;
}

/// The time of the newest restore that has rolled back more than `period_ms`, or 0.
wall_ms last_rollback_longer_than(const read_txn& txn, std::uint64_t period_ms, wall_ms now) {
  const auto is_longer = [&](std::optional<wall_ms> backup, wall_ms restore) {
    return backup && value(restore) > value(*backup) + period_ms;
  };
  if (is_on_hold(txn) && is_longer(time_of_restored_backup(txn), now))
    return now;
  for (auto each = find_newest_event(txn, security_kind::restore); each; each = find_previous_restore(txn, *each))
    if (const auto time = std::min(each->event.time, now); is_longer(backup_time_in(each->event.detail), time))
      return time;
  return {};
}

} // namespace

std::optional<wall_ms> time_of_restored_backup(const read_txn& txn) {
  // Raft's own records have no time.
  for (auto index = find_restored(txn).value_or(log_index{}); value(index) > 0 && !is_pruned(txn, index);
       index = log_index{value(index) - 1})
    if (const auto time = read_past(txn, index).entry.time; time != wall_ms{})
      return time;
  return std::nullopt;
}

bool is_on_hold(const read_txn& txn) {
  const auto restored = find_restored(txn);
  const auto event = restored ? find_newest_event(txn, security_kind::restore) : std::nullopt;
  return restored && (!event || event->key.index <= *restored);
}

security_event make_restore_event(const read_txn& txn) {
  security_event out;
  out.what.kind = name(security_kind::restore);
  if (const auto time = time_of_restored_backup(txn))
    out.what.detail = std::to_string(value(*time));
  if (const auto previous = find_newest_event(txn, security_kind::restore))
    append_u64(out.what.object, value(previous->key.index));
  return out;
}

std::optional<wall_ms> backup_time_in(std::string_view detail) {
  std::uint64_t time_ms = 0;
  const auto parsed = std::from_chars(detail.data(), detail.data() + detail.size(), time_ms);
  return parsed.ec == std::errc{} ? std::optional{wall_ms{time_ms}} : std::nullopt;
}

wall_ms last_restore_time(const read_txn& txn, wall_ms now) {
  if (is_on_hold(txn))
    return now;
  const auto newest = find_newest_event(txn, security_kind::restore);
  return newest ? newest->event.time : wall_ms{};
}

wall_ms keys_stale_before(const read_txn& txn, wall_ms now) {
  const auto restore_ms = value(last_rollback_longer_than(txn, encryption_key_grace_ms, now));
  return wall_ms{restore_ms - std::min(restore_ms, encryption_key_lifetime_ms + encryption_key_grace_ms)};
}

wall_ms expiry_after_restores(const read_txn& txn, wall_ms expiry, std::uint64_t lifetime_ms, wall_ms now) {
  struct restore {
    std::optional<wall_ms> backup_time;
    wall_ms time;
  };
  std::vector<restore> restores;
  if (is_on_hold(txn))
    restores.push_back({time_of_restored_backup(txn), now});
  for (auto each = find_newest_event(txn, security_kind::restore); each; each = find_previous_restore(txn, *each))
    restores.push_back({backup_time_in(each->event.detail), each->event.time});
  std::ranges::reverse(restores);
  for (const auto& each : restores)
    if (each.backup_time.value_or(wall_ms{}) < expiry)
      expiry = std::max(expiry, wall_ms{value(each.time) + lifetime_ms});
  return expiry;
}

} // namespace signet::storage
