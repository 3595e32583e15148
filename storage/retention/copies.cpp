#include "storage/retention/copies.hpp"

#include "storage/retention/erasure.hpp"
#include "storage/retention/mentions.hpp"
#include "storage/retention/redaction_plan.hpp"
#include "storage/views/actors.hpp"
#include "storage/views/level.hpp"
#include "storage/views/pruned.hpp"

namespace signet::storage {
namespace {

constexpr std::string_view copies_searched_name = "copies searched";
/// After this time, a copy that a bot still needed is looked at again.
constexpr std::uint32_t needed_copy_wait_s = 60;

std::vector<std::pair<copy_key, copy_row>> copies_in(const read_txn& txn, log_index index) {
  std::vector<std::pair<copy_key, copy_row>> out;
  scan<table::copies>(txn, encode_key(copy_key{index}), [&](const copy_key& key, const copy_row& row) {
    if (key.index == index)
      out.emplace_back(key, row);
    return key.index == index;
  });
  return out;
}

std::vector<copy_key> copies_from(const read_txn& txn, log_index original) {
  std::vector<copy_key> out;
  scan<table::originals>(txn, encode_key(original_key{original}), [&](const original_key& key, empty_value) {
    if (key.original == original)
      out.push_back(key.copy);
    return key.original == original;
  });
  return out;
}

void forget_copy(write_txn& txn, const copy_key& key, const copy_row& row) {
  erase<table::copies>(txn, key);
  erase<table::originals>(txn, {row.original, key});
}

void look_at_copies(write_txn& txn, log_index index, wall_ms when) {
  put<table::dues>(txn, {when, index, due_kind::copies}, {});
}

/// A room sends a post to a large audience in several turns, which timers drive and which read the history.
bool has_overdue_timer(const read_txn& txn, const permalink& bot, const permalink& actor, wall_ms now) {
  bool out = false;
  scan<table::bot_timer_names>(txn, encode_key(bot_timer_name_key{bot, actor, "\x01"}),
                               [&](const bot_timer_name_key& key, const due_row& timer) {
                                 const bool is_ours = key.bot == bot && key.user == actor;
                                 out = is_ours && timer.due <= now && !timer_name{key.name}.is_of_step();
                                 return is_ours && !out;
                               });
  return out;
}

enum class copy_deletion : std::uint8_t { done, later, never };

/// Whether the item may go from the log record. A history row is taken out of its table here.
copy_deletion release_item(applying& at, const past_record& record, std::uint16_t place, bool is_post,
                           bool by_retention) {
  auto out = copy_deletion::never;
  const auto& entry = std::get<committed_content>(record.entry.what);
  each_actor_part(entry.turns, [&]<class Part>(std::uint16_t item, const bot_turn& turn, const Part& part) {
    if (item != place)
      return;
    if (!is_in_use(at.txn, {entry.bot, {record.index, item}}, turn, part)) {
      out = copy_deletion::done;
    } else if constexpr (std::is_same_v<Part, bot_mail>) {
      out = copy_deletion::later;
    } else if (is_key_of_node(part.key) ||
               (is_post && by_retention && has_overdue_timer(at.txn, entry.bot, turn.user, at.now))) {
      out = copy_deletion::later;
    } else if (is_post) {
      erase_actor_row(at.txn, {entry.bot, turn.user, part.key});
      out = copy_deletion::done;
    }
  });
  return out;
}

} // namespace

log_index read_copies_searched(const read_txn& txn) {
  return read_named<table::state, index_row>(txn, copies_searched_name).index;
}

bool has_tombstone(const read_txn& txn, const link& message) {
  return txn.count(table::tombstones::ref) > 0 && get<table::tombstones>(txn, {digest{message.raw}});
}

void delete_copies_in(redaction_plan& work, const past_record& record, wall_ms until, std::uint32_t read_s) {
  auto& txn = work.at.txn;
  if (record.entry.kind != entry_kind::bot_committed)
    return;
  std::set<permalink> authors; // of the copies that are forgotten here
  for (const auto& [key, row] : copies_in(txn, record.index)) {
    work.spend(1);
    const bool is_deleted =
        (value(row.expires) != 0 && row.expires <= until) || is_erased(txn, row.author) || has_tombstone(txn, key.link);
    const bool is_old_history = key.is_item && row.is_post && is_over(record.entry.time, read_s, until);
    if (!is_deleted && !is_old_history)
      continue;
    const auto deletion =
        key.is_item ? release_item(work.at, record, key.place, row.is_post, !is_deleted) : copy_deletion::done;
    if (deletion == copy_deletion::later) {
      look_at_copies(txn, record.index, after(work.at.now, needed_copy_wait_s));
      continue;
    }
    if (deletion == copy_deletion::done)
      (key.is_item ? work.parts_of(record).items : work.parts_of(record).leaves).insert(key.place);
    forget_copy(txn, key, row);
    authors.insert(row.author);
  }
  if (!authors.empty())
    for (const auto& [key, row] : copies_in(txn, record.index))
      authors.erase(row.author);
  for (const auto& author : authors)
    erase<table::mentions>(txn, mention_of_copy(author, record.index));
}

void delete_copies_of(redaction_plan& work, log_index original, const link& message) {
  for (const auto& copy : copies_from(work.at.txn, original)) {
    if (copy.link != message)
      continue;
    if (work.may_go_on())
      delete_copies_in(work, work.read(copy.index), {}, 0);
    else
      look_at_copies(work.at.txn, copy.index, {});
  }
}

void forget_copies_in(write_txn& txn, log_index index) {
  for (const auto& [key, row] : copies_in(txn, index)) {
    forget_copy(txn, key, row);
    erase<table::mentions>(txn, mention_of_copy(row.author, index));
  }
}

std::set<link> find_posts(const read_txn& txn, log_index original, const permalink& author) {
  std::set<link> out;
  for (const auto& copy : copies_from(txn, original))
    if (const auto row = get<table::copies>(txn, copy); row && row->is_post && row->author == author)
      out.insert(copy.link);
  return out;
}

void apply_copies_found(applying& at, const found_copies& what, entry_result& out) {
  const auto searched = read_copies_searched(at.txn);
  // Stored data: logs below level 3.
  if (at.level < level_of_copies || what.searched_up_to >= at.index)
    return;
  const auto passed_by_rule = read_retention(at.txn).read;
  for (const auto& each : what.copies) {
    if (each.index < searched || value(each.index) == 0 || each.index >= at.index || is_pruned(at.txn, each.index))
      continue;
    const copy_key key{each.index, each.is_item, each.place, each.link};
    put<table::copies>(at.txn, key, {each.original, each.author, each.expires, each.is_post});
    put<table::originals>(at.txn, {each.original, key}, {});
    put<table::mentions>(at.txn, mention_of_copy(each.author, each.index), {});
    if (value(each.expires) != 0)
      look_at_copies(at.txn, each.index, each.expires);
    if (each.index <= passed_by_rule || is_erased(at.txn, each.author) || has_tombstone(at.txn, each.link))
      look_at_copies(at.txn, each.index, {});
  }
  put_named<table::state>(at.txn, copies_searched_name, index_row{std::max(searched, what.searched_up_to)});
  out.code = ec::ok;
}

} // namespace signet::storage
