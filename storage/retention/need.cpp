#include "storage/retention/need.hpp"

#include "messages/util/hooks.hpp"
#include "storage/retention/erasure.hpp"
#include "storage/views/level.hpp"
#include "storage/views/runs.hpp"

namespace signet::storage {
namespace {

/// Who replays the log may find it redacted before the entry that redacts it.
bool is_spent(const past_record& record, std::size_t parts, log_index now) {
  const auto& left = record.entry.left;
  return parts == 0 ||
         (left && (left->by < now || SIGNET_BUG("FOLD_BY_SIGHT")) && left->leaves.size() + left->items.size() == parts);
}

bool is_awaited_by_bot(redaction_plan& work, const past_record& record, const stored_batch& batch) {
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
bool names_kept_message(redaction_plan& work, const committed_content& entry) {
  std::map<log_index, past_record> read;
  return std::ranges::any_of(entry.turns, [&](const bot_turn& turn) {
    const auto came =
        turn.cause.what == bot_cause::kind::message && turn.is_final() && !is_erased(work.at.txn, turn.user)
            ? read_inbox(work.at.txn, entry.bot, turn.cause.position, 1, 1)
            : std::vector<inbox_slice>{};
    if (came.empty() || came.front().is_pruned())
      return false;
    if (!read.contains(came.front().index))
      read.emplace(came.front().index, work.read(came.front().index));
    const auto& left = read.at(came.front().index).entry.left;
    const auto leaf = static_cast<std::uint16_t>(came.front().leaves.front());
    return !left || !left->leaves.contains(leaf) || left->leaves.at(leaf) >= work.at.index;
  });
}

bool has_published(const read_txn& txn, const past_record& record) {
  const auto version = version_of(record.entry);
  const auto row =
      version ? get<table::identity_versions>(txn, {version->permalink(), version->version()}) : std::nullopt;
  return row && row->index == record.index;
}

} // namespace

need always_prune(redaction_plan&, const retention_row&, const past_record&) { return need::none; }

/// For the audit trail: what operators did, and which node ran a bot from when.
need never_prune(redaction_plan&, const retention_row&, const past_record&) { return need::lasting; }

need prune_unless_published(redaction_plan& work, const retention_row&, const past_record& record) {
  return has_published(work.at.txn, record) ? need::lasting : need::none;
}

/// A pruned record cannot be redacted, and stays in the log until the next snapshot.
need prune_without_file_key(redaction_plan& work, const retention_row&, const past_record& record) {
  const auto& file = std::get<file_bucket_change>(record.entry.what).file;
  return get<table::file_keys>(work.at.txn, {file, record.index}) ? need::lasting : need::none;
}

need prune_ended_subscription(redaction_plan& work, const retention_row&, const past_record& record) {
  const auto& what = std::get<push_change>(record.entry.what);
  const auto current = get<table::push_subscriptions>(work.at.txn, {what.who, what.device});
  return current && current->index == record.index ? need::lasting : need::none;
}

need prune_without_gateway_rows(redaction_plan& work, const retention_row&, const past_record& record) {
  const auto values = std::get<gateway_update>(record.entry.what).puts.size();
  return is_spent(record, values, work.at.index) ? need::none : need::lasting;
}

/// Old turns are replayed with old programs.
need prune_unused_program(redaction_plan& work, const retention_row& standing, const past_record& record) {
  const auto& program = std::get<program_content>(record.entry.what).program;
  return record.index > standing.turns || get<table::programs>(work.at.txn, {program}) ? need::for_now : need::none;
}

need prune_when_redacted(redaction_plan& work, const retention_row& standing, const past_record& record) {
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
need prune_after_backups(redaction_plan& work, const retention_row& standing, const past_record& record) {
  // Stored data: logs below level 3.
  return work.at.level < level_of_copies || is_over(record.entry.time, standing.rules.backups, work.at.now)
             ? need::none
             : need::for_now;
}

need prune_retention_entry(redaction_plan& work, const retention_row& standing, const past_record& record) {
  const auto& what = std::get<retention_command>(record.entry.what);
  if (!what.node.empty())
    return need::lasting;
  return what.what == retention_command::kind::message || what.what == retention_command::kind::inbox
             ? prune_after_backups(work, standing, record)
             : need::none;
}

need find_need(redaction_plan& work, const retention_row& standing, const past_record& record) {
  if (work.at.txn.last_with_prefix(table::security_events::ref, encode_key(index_key{record.index})))
    return need::lasting;
  switch (record.entry.kind) {
#define SIGNET_ROW(kind, Member, Content, level, priority, personal, prune, ...)                                       \
  case entry_kind::kind: return prune(work, standing, record);
    SIGNET_ENTRY_KINDS(SIGNET_ROW)
#undef SIGNET_ROW
    case entry_kind::unreadable: break;
  }
  return record.changes_members ? need::lasting : need::none;
}

} // namespace signet::storage
