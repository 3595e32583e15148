#include "storage/retention/need.hpp"

#include "messages/util/hooks.hpp"
#include "storage/retention/erasure.hpp"
#include "storage/views/level.hpp"
#include "storage/views/runs.hpp"

namespace signet::storage {
namespace {

/// Who replays the log may meet it as a husk before its time.
bool is_spent(const past_record& record, std::size_t parts, log_index now) {
  const auto& left = record.entry.left;
  return parts == 0 ||
         (left && (left->by < now || SIGNET_BUG("FOLD_BY_SIGHT")) && left->leaves.size() + left->items.size() == parts);
}

bool is_awaited_by_bot(husking& work, const past_record& record, const stored_batch& batch) {
  const auto& txn = work.at.txn;
  bool out = false;
  each_header(batch, [&](std::uint16_t leaf, const message_header& header) {
    const auto position = !out && txn.get(table::bots::ref, header.recipient.view()) && !is_erased(txn, header.author)
                              ? position_of(txn, header.recipient, record.index, leaf)
                              : inbox_position{};
    out = out || (value(position) != 0 && work.waits_for_bot(header.recipient, header.author, position));
  });
  return out || work.waits_for_seal(record.index);
}

/// The rule for read messages finds what a bot has handled by its turns, and stirs them.
bool names_kept_message(husking& work, const committed_content& entry) {
  std::map<log_index, past_record> read;
  return std::ranges::any_of(entry.turns, [&](const bot_turn& turn) {
    const auto came = turn.cause.what == bot_cause::kind::message && turn.what != bot_turn::outcome::failed &&
                              !is_erased(work.at.txn, turn.user)
                          ? read_inbox(work.at.txn, entry.bot, turn.cause.position, 1, 1)
                          : std::vector<inbox_slice>{};
    if (came.empty() || came.front().is_folded())
      return false;
    if (!read.contains(came.front().index))
      read.emplace(came.front().index, work.read(came.front().index));
    const auto& left = read.at(came.front().index).entry.left;
    const auto leaf = static_cast<std::uint16_t>(came.front().leaves.front());
    return !left || !left->leaves.contains(leaf) || left->leaves.at(leaf) >= work.at.index;
  });
}

need need_of_contents(husking& work, const lives_row& standing, const past_record& record) {
  const auto batch = batch_of(record.entry);
  const auto* bot = std::get_if<committed_content>(&record.entry.what);
  if (!is_spent(record, (batch ? batch->size() : 0) + (bot ? count_items(bot->turns) : 0), work.at.index) &&
      !SIGNET_BUG("FOLD_UNREAD"))
    return need::lasting;
  if (batch && is_awaited_by_bot(work, record, *batch))
    return need::for_now;
  return !bot || !names_kept_message(work, *bot) ? need::none
         : record.index > standing.read          ? need::lasting
                                                 : need::for_now;
}

/// The list of erasures is read from the log, and a restore needs it for as long as there may be an older backup.
need need_of_erasure(const applying& at, const lives_row& standing, const past_record& record) {
  return at.level < level_of_copies || is_over(record.entry.time, standing.rules.backups, at.now) ? need::none
                                                                                                  : need::for_now;
}

need need_of_forgetting(const applying& at, const lives_row& standing, const past_record& record) {
  const auto& what = std::get<forgetting>(record.entry.what);
  if (!what.node.empty())
    return need::lasting;
  return what.what == forgetting::kind::message || what.what == forgetting::kind::inbox
             ? need_of_erasure(at, standing, record)
             : need::none;
}

bool has_published(const read_txn& txn, const past_record& record) {
  const auto version = version_of(record.entry);
  const auto row =
      version ? get<table::identity_versions>(txn, {version->permalink(), version->version()}) : std::nullopt;
  return row && row->index == record.index;
}

} // namespace

need find_need(husking& work, const lives_row& standing, const past_record& record) {
  const auto& txn = work.at.txn;
  if (txn.last_with_prefix(table::security_events::ref, encode_key(index_key{record.index})))
    return need::lasting;
  switch (record.entry.kind) {
    using enum entry_kind;
    case session_renewed:
    case sessions_closed:
    case inbox_taken:
    case cursors_advanced:
    case security_events:
    case tree_head_signed:
    case reader_named:
    case file_changed:
    case copies_found:
    case node_vouched: return need::none;
    case identity_published:
    case session_opened: return has_published(txn, record) ? need::lasting : need::none;
    case batch_accepted:
    case bot_committed: return need_of_contents(work, standing, record);
    case program_stored: // old turns are replayed with old programs
      return record.index > standing.turns ||
                     get<table::programs>(txn, {std::get<program_content>(record.entry.what).program})
                 ? need::for_now
                 : need::none;
    case forgetting: return need_of_forgetting(work.at, standing, record);
    case erasures_restored: return need_of_erasure(work.at, standing, record);
    case unreadable: return record.changes_members ? need::lasting : need::none;
    // What operators did, and who ran a bot from when. There is no default, so that a new kind does not compile until
    // it is listed.
    case founded:
    case bot_deployed:
    case bot_ordered:
    case bot_started:
    case sealing_key_named:
    case watch_granted:
    case level_raised:
    case clock_set:
    case member_ordered:
    case roster_changed: break;
  }
  return need::lasting;
}

} // namespace signet::storage
