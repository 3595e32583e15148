#include "storage/retention/redaction_plan.hpp"

#include "messages/util/hooks.hpp"
#include "storage/log/times.hpp"
#include "storage/tables/precondition.hpp"
#include "storage/views/attachments.hpp"
#include "storage/views/letters.hpp"
#include "storage/views/level.hpp"
#include "storage/views/pruned.hpp"
#include "storage/views/quota.hpp"

namespace signet::storage {
namespace {

log_record must_stand(const read_txn& txn, log_index index) {
  const auto record = get<table::log>(txn, {index});
  if (!record)
    throw storage_failure(ec::corrupt, "log record " + to_string(index) + " is missing; run: signet verify DATA");
  return *record;
}

/// Deleted messages stop counting for the inboxes in which they were waiting.
void release_quota(write_txn& txn, log_index index, bytes_view entry, const std::set<std::uint16_t>& leaves) {
  const auto content = leaves.empty() ? entry_content{} : read_entry(entry).value_or(entry_content{});
  const auto batch = batch_of(content);
  if (!batch)
    return;
  std::map<permalink, std::map<std::uint16_t, std::uint64_t>> sizes;
  each_header(*batch, [&](std::uint16_t leaf, const message_header& header) {
    if (leaves.contains(leaf))
      sizes[header.recipient][leaf] =
          batch->size_of(leaf) + (header.file.is_zero() ? 0 : carried_file_bytes(txn, index, leaf));
  });
  for (const auto& [recipient, deleted] : sizes)
    count_deleted(txn, recipient, index, deleted);
}

} // namespace

past_record read_past(const read_txn& txn, log_index index) {
  if (is_pruned(txn, index))
    return {index, aligned_bytes{bytes_view{}}};
  const auto rows = txn.rows_so_far();
  const auto record = must_stand(txn, index);
  past_record out{index, aligned_bytes{record.payload}};
  txn.forget_rows(rows);
  out.changes_members = record.type == 3;
  if (record.type == 1)
    out.entry = read_entry(out.raw.view()).value_or(entry_content{});
  out.size_bytes = out.entry.left ? out.entry.left->entry_bytes : out.raw.view().size();
  if (const auto set = find_clock_set(txn); set && index < set->index)
    out.entry.time = std::min(out.entry.time, set->time);
  return out;
}

wall_ms after(wall_ms time, std::uint32_t life_s) { return wall_ms{value(time) + std::uint64_t{life_s} * 1'000}; }

bool is_over(wall_ms since, std::uint32_t life_s, wall_ms until) {
  return life_s != 0 && since <= until && after(since, life_s) <= until;
}

bool has_work(const read_txn& txn, log_index passed, log_index end, std::uint32_t life_s, wall_ms until) {
  // Steps and the tree heads over them are records, too. If each of them asked for a step, a cluster would never rest.
  constexpr int idle_records_max = 256;
  for (int idle = 0; life_s != 0 && (passed = next_kept(txn, passed)) < end; ++idle) {
    const auto entry = read_past(txn, passed).entry;
    if (!is_over(entry.time, life_s, until))
      return false;
    if ((entry.kind != entry_kind::forgetting && entry.kind != entry_kind::tree_head_signed &&
         value(entry.time) != 0) ||
        idle == idle_records_max)
      return true;
  }
  return false;
}

bool was_taken(const read_txn& txn, const cursor_moved& moved, log_index at) {
  return value(moved.position) != 0 && moved.position <= read_cursor(txn, moved.identity, moved.device) &&
         read_inbox(txn, moved.identity, moved.position, 1, 1).at(0).index <= at;
}

void each_header(const stored_batch& batch, const std::function<void(std::uint16_t, const message_header&)>& visit) {
  for (std::uint16_t leaf = 0; leaf < batch.size(); ++leaf)
    visit(leaf, read_header(batch.body(leaf)).value_or(message_header{}));
}

past_record redaction_plan::read(log_index index) {
  auto out = read_past(at.txn, index);
  spend(1 + out.size_bytes / 2'048);
  return out;
}

redacted_parts& redaction_plan::parts_of(const past_record& record) {
  if (record.size_bytes == 0)
    return of_pruned_;
  const auto [found, is_new] = wanted_.try_emplace(record.index);
  spend(is_new ? 16 + record.size_bytes / 512 : 0);
  return found->second;
}

redacted_parts& redaction_plan::parts_of(log_index index) {
  const auto found = wanted_.find(index);
  return found != wanted_.end() ? found->second : parts_of(read(index));
}

void redaction_plan::drop_events(const past_record& record, const std::function<bool(const event_row&)>& goes) {
  std::vector<event_key> keys;
  scan<table::security_events>(at.txn, encode_key(event_key{record.index, 0}),
                               [&](const event_key& key, const event_row& event) {
                                 if (key.index == record.index && goes(event))
                                   keys.push_back(key);
                                 return key.index == record.index;
                               });
  spend(keys.size());
  if (!keys.empty())
    loosened_.push_back(record.index);
  for (const auto& key : keys) {
    erase<table::security_events>(at.txn, key);
    if (record.entry.kind == entry_kind::security_events)
      parts_of(record).items.insert(static_cast<std::uint16_t>(key.ordinal));
  }
}

const letter_holdings& redaction_plan::letters_of(const permalink& bot, const permalink& user) {
  const auto [known, is_new] = letters_.try_emplace({bot, user});
  auto& out = known->second;
  if (!is_new || at.txn.count(table::dead_letters::ref) == 0)
    return out;
  for (const auto rows = at.txn.rows_so_far(); const auto number : find_letters_of(at.txn, {bot, user})) {
    const auto letter = find_dead_letter(at.txn, bot, number).value();
    out.numbers[letter.index].push_back(number);
    out.messages.insert(letter.cause.position);
    out.timers.emplace(letter.cause.timer, letter.cause.due);
    at.txn.forget_rows(rows);
  }
  return out;
}

bool redaction_plan::waits_for_bot(const permalink& bot, const permalink& user, inbox_position position) {
  return position > read_conversation(at.txn, bot, user).handled || letters_of(bot, user).messages.contains(position);
}

bool redaction_plan::waits_for_seal(log_index index) {
  if (!to_be_sealed_) {
    auto& all = to_be_sealed_.emplace();
    scan<table::bot_seals>(at.txn, {}, [&](const bot_seal_key& key, empty_value) {
      all.insert(key.index);
      return true;
    });
    scan<table::dead_letters>(at.txn, {},
                              [&, rows = at.txn.rows_so_far()](const bot_number_key&, const dead_letter_row& letter) {
                                all.insert(letter.cause.seal.index);
                                at.txn.forget_rows(rows);
                                return true;
                              });
  }
  return to_be_sealed_->contains(index);
}

void redaction_plan::finish() {
  for (const auto index : loosened_)
    mark_for_revisit(at.txn, index);
  for (auto& [index, parts] : wanted_) {
    require_before_deleting(index <= at.index, "an entry redacts no record after itself", index);
    mark_for_revisit(at.txn, index);
    auto record = must_stand(at.txn, index);
    const aligned_bytes whole{record.payload};
    const auto by = SIGNET_BUG("REMAINS_DIFFER") ? log_index{at.txn.count(table::log::ref)} : at.index;
    const auto redacted = redact_entry(whole.view(), record_hash(index, record), by, parts);
    // Stored data: logs below level 3.
    if (at.level >= level_of_copies)
      release_quota(at.txn, index, whole.view(), parts.leaves);
    drop_attachments(at, index, parts.leaves);
    if (redacted) {
      record.payload = *redacted;
      put<table::log>(at.txn, {index}, record);
    }
    if (at.on_redaction)
      at.on_redaction(index, parts, redacted.has_value());
  }
}

} // namespace signet::storage
