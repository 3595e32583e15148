#include "storage/retention/erasure.hpp"

#include "messages/util/hooks.hpp"
#include "storage/retention/copies.hpp"
#include "storage/retention/mentions.hpp"
#include "storage/retention/redaction_plan.hpp"
#include "storage/retention/steps.hpp"
#include "storage/retention/sweep.hpp"
#include "storage/snapshot/earlier_rows.hpp"
#include "storage/tables/precondition.hpp"
#include "storage/views/accounts.hpp"
#include "storage/views/actors.hpp"
#include "storage/views/bots.hpp"
#include "storage/views/gateway_state.hpp"
#include "storage/views/level.hpp"
#include "storage/views/pending_erasures.hpp"
#include "storage/views/pruned.hpp"
#include "storage/views/push_subscriptions.hpp"
#include "storage/views/quota.hpp"
#include "storage/views/readers.hpp"
#include "storage/views/runs.hpp"
#include "storage/views/subjects.hpp"

namespace signet::storage {
namespace {

/// A bot may be at work on it from the moment that it is accepted.
bool is_acknowledged(const read_txn& txn, const permalink& recipient, inbox_position position) {
  bool out = find_bot(txn, recipient).has_value();
  scan<table::cursors>(txn, recipient.view(), [&](const cursor_key& key, const cursor_row& row) {
    out = out || (key.identity == recipient && row.position >= position);
    return !out && key.identity == recipient;
  });
  return out;
}

bool is_own_post(const read_txn& txn, const retention_command& what) {
  return find_posts(txn, log_index{what.place}, what.who).contains(what.message);
}

std::expected<std::uint16_t, ec> find_own_message(const read_txn& txn, const retention_command& what) {
  const log_index index{what.place};
  if (what.place == 0 || index > read_applied(txn).index)
    return std::unexpected(ec::not_found);
  const auto record = read_past(txn, index);
  const auto batch = batch_of(record.entry);
  for (std::uint16_t leaf = 0; batch && leaf < batch->size(); ++leaf) {
    const auto header = read_header(batch->body(leaf));
    if (!header || (header->author != what.who && header->recipient != what.who) || batch->link(leaf) != what.message)
      continue;
    const auto position = position_of(txn, header->recipient, index, leaf);
    if (value(position) != 0 && header->recipient != what.who && is_acknowledged(txn, header->recipient, position))
      return std::unexpected(ec::acknowledged);
    if (value(position) != 0)
      return leaf;
  }
  return std::unexpected(ec::not_found);
}

/// The message goes wherever it is or appears later: in this record, as a copy, or sent again after a restore.
void erase_everywhere(redaction_plan& work, log_index index, const link& message) {
  put<table::tombstones>(work.at.txn, {digest{message.raw}}, {work.at.index});
  if (value(index) == 0 || index >= work.at.index)
    return;
  const auto record = work.read(index);
  const auto batch = batch_of(record.entry);
  for (std::uint16_t leaf = 0; batch && leaf < batch->size(); ++leaf)
    if (batch->link(leaf) == message)
      work.parts_of(record).leaves.insert(leaf);
  delete_copies_of(work, index, message);
}

void erase_message(redaction_plan& work, const retention_command& what) {
  if (is_own_post(work.at.txn, what))
    erase_everywhere(work, log_index{what.place}, what.message);
  else
    work.parts_of(log_index{what.place}).leaves.insert(*find_own_message(work.at.txn, what));
}

bool is_cleared(const read_txn& txn, const permalink& who, inbox_position up_to) {
  return up_to <= inbox_gone(txn, who);
}

/// A restore frees inbox positions, and a node that starts late repeats its list after new messages have taken them.
/// The erasure therefore covers only the messages that are older than itself.
void empty_inbox_again(applying& at, const erasure& what) {
  const auto last_until = [&](wall_ms time) {
    return inbox_head_before(at.txn, what.who, first_index_after(at.txn, time, at.index));
  };
  const auto last = last_until(what.time);
  if (what.since == wall_ms{} || last_until(wall_ms{value(what.since) - 1}) < last)
    clear_inbox(at.txn, what.who, std::min(inbox_position{what.place}, last));
}

/// The replicated tables with user content from which erase_person, or the steps that it starts, delete a person's
/// rows.
template <class Table>
constexpr bool is_reached_by_erasure =
    is_listed<Table>(table_list<table::identity_versions, table::security_events, table::dead_letters,
                                table::conversations, table::bot_states, table::bot_timers, table::mail,
                                table::actor_rows, table::file_keys, table::push_subscriptions, table::gateway_rows>{});

template <class... Tables>
constexpr bool erasure_reaches_all(table_list<Tables...>) {
  return ((!Tables::ref.replicated || !Tables::ref.perishable || is_reached_by_erasure<Tables>)&&...);
}
static_assert(erasure_reaches_all(table::every{}),
              "a table holds user content: delete a person's rows in erase_person, and list the table above");

void erase_person(applying& at, const permalink& who) {
  require_before_deleting(!find_bot(at.txn, who), "a bot is never erased as a person", at.index);
  require_before_deleting(!is_erased(at.txn, who), "a person is erased only once", at.index);
  put<table::erased>(at.txn, {who}, {at.index});
  if (at.level >= level_of_operators && !find_identity(at.txn, who)) { // a subject
    erase<table::subjects>(at.txn, {who});
    put<table::tombstones>(at.txn, {digest{who.raw}}, {at.index}); // by which its owner's gateway learns of it
  }
  if (is_being_erased(at.txn, who))
    erase<table::pending_erasures>(at.txn, {who});
  erase_sessions(at, who);
  at.moved.clear(); // no bot is told of him any more
  // Stored data: logs below level 3.
  if (at.level >= level_of_mentions)
    queue_purge(at, who);
  for (const auto& each : read_bots(at.txn)) { // a removed bot keeps its row
    if (at.level >= level_of_outcomes && value(each.row.release) != 0)
      report_unfinished_work(at.txn, at.index, at.now, {each.bot, who});
    forget_user(at.txn, each.bot, who);
    at.earlier.let_go(table::conversations::ref, encode_key(bot_user_key{each.bot, who}),
                      [](const row&) { return true; });
  }
  forget_about(at.txn, who);
  forget_readers(at.txn, at.index, who);
  erase_account(at, who);
  end_push_subscriptions(at, who, read_push_devices(at.txn, who));
  erase_gateway_rows_of(at, who);
  at.earlier.let_go(table::bot_timers::ref, {},
                    [who](const row& found) { return decode_key<table::bot_timers>(found).user == who; });
  at.earlier.let_go(table::dead_letters::ref, {},
                    [who](const row& found) { return decode_value<table::dead_letters>(found).user == who; });
  const auto newest = find_identity(at.txn, who); // a restored store may never have known them
  for (auto version = newest ? newest->version : 0; version > 0; --version)
    erase<table::identity_versions>(at.txn, {who, version});
  clear_inbox(at.txn, who, read_inbox_head(at.txn, who));
  person_row nobody;
  nobody.banned = true;
  put<table::people>(at.txn, {who}, nobody);
}

/// True: the person has unfinished work, which gets time to compensate. The reaper then repeats the command.
bool postpone_erasure(applying& at, const retention_command& what) {
  // Stored data: logs below level 5.
  if (at.level < level_of_outcomes)
    return false;
  // The reaper names the time by which it has decided, because the time of the log may differ from its clock.
  if (is_erasure_due(at.txn, what.who, value(what.until) != 0 ? what.until : at.now))
    return false;
  if (!is_being_erased(at.txn, what.who)) {
    begin_erasure(at.txn, what.who, at.now);
    erase_sessions(at, what.who);
    at.moved.clear();
  }
  return true;
}

void purge_messages(redaction_plan& work, const past_record& record) {
  const auto& txn = work.at.txn;
  if (const auto batch = batch_of(record.entry))
    each_header(*batch, [&, all = is_signed_by_erased(txn, *batch)](std::uint16_t leaf, const message_header& header) {
      if (all || is_erased(txn, header.recipient))
        work.parts_of(record).leaves.insert(leaf);
    });
}

/// The requests for erased subjects, and the messages to them, which have their owner as author or recipient.
void purge_marked_messages(redaction_plan& work, const past_record& record) {
  const auto& txn = work.at.txn;
  const auto& entry = std::get<committed_content>(record.entry.what);
  std::uint32_t sent = 0;
  for (const auto& turn : entry.turns) {
    for (const auto& row : turn.rows) {
      const auto mark = find_subject_mark(row);
      if (!mark || !is_erased(txn, mark->subject))
        continue;
      if (!mark->message) {
        for (const auto& came : read_inbox(txn, entry.bot, turn.cause.position, 1, 1))
          if (!came.is_pruned())
            work.parts_of(came.index).leaves.insert(static_cast<std::uint16_t>(came.leaves.front()));
      } else if (*mark->message < turn.messages) {
        work.parts_of(record).leaves.insert(static_cast<std::uint16_t>(sent + *mark->message));
      }
    }
    sent += turn.messages;
  }
}

void purge_turns(redaction_plan& work, const past_record& record) {
  const auto& txn = work.at.txn;
  const auto& turns = std::get<committed_content>(record.entry.what).turns;
  for (std::uint16_t i = 0; i < turns.size(); ++i)
    if (is_erased(txn, turns[i].user))
      work.parts_of(record).items.insert(i);
  each_actor_part(turns, [&](std::uint16_t item, const bot_turn&, const auto& part) {
    if (is_erased(txn, person_of(part)))
      work.parts_of(record).items.insert(item);
  });
  delete_copies_in(work, record, {}, 0);
}

} // namespace

log_index first_index_after(const read_txn& txn, wall_ms time, log_index end) {
  log_index low{}, high = end;
  while (next(low) < high) {
    const log_index before_middle{(value(low) + value(high)) / 2 - 1};
    auto probe = next_kept(txn, before_middle);
    while (probe < high && read_past(txn, probe).entry.time == wall_ms{})
      probe = next_kept(txn, probe);
    if (probe < high && read_past(txn, probe).entry.time <= time)
      low = probe;
    else
      high = next(before_middle);
  }
  return high;
}

void purge_record(redaction_plan& work, const past_record& record) {
  const auto& txn = work.at.txn;
  switch (properties_of(record.entry.kind).personal) {
    case personal_data::none:
    case personal_data::row_values:
    case personal_data::row_secret: break; // see delete_row_secrets
    case personal_data::messages: purge_messages(work, record); break;
    case personal_data::turns:
      purge_messages(work, record);
      purge_marked_messages(work, record);
      purge_turns(work, record);
      break;
    case personal_data::profile:
      if (const auto version = version_of(record.entry); version && is_erased(txn, version->permalink()))
        work.parts_of(record).leaves.insert(0);
      break;
    case personal_data::addresses:
      work.drop_events(record, [&](const event_row& event) {
        return is_erased(txn, permalink::from(event.subject).value_or(permalink{}));
      });
      break;
  }
}

ec validate_retention_command(const read_txn& txn, const retention_command& what) {
  using kind = retention_command::kind;
  if (what.names_subject() || (what.what == kind::person && is_subject(txn, what.who)))
    return find_identity(txn, what.who) || find_level(txn) < level_of_operators ? ec::not_authorized : ec::ok;
  if (what.what == kind::person)
    return !find_identity(txn, what.who) ? ec::unknown_identity : find_bot(txn, what.who) ? ec::not_authorized : ec::ok;
  if (what.what != kind::message && what.what != kind::inbox)
    return ec::ok;
  if (const auto may =
          read_person(txn, what.who).banned ? ec::banned : judge_key(txn, what.who, what.device, key_purpose::sign);
      may != ec::ok)
    return may;
  if (what.what == kind::inbox || is_own_post(txn, what))
    return ec::ok;
  const auto leaf = find_own_message(txn, what);
  return leaf ? ec::ok : leaf.error();
}

std::expected<std::optional<retention_command>, ec> resolve_erasure(const read_txn& txn, retention_command command) {
  if (command.what == retention_command::kind::inbox) {
    command.place = std::min(command.place, value(read_inbox_head(txn, command.who)));
    return is_cleared(txn, command.who, inbox_position{command.place}) ? std::nullopt : std::optional{command};
  }
  if (command.place == 0 || command.place > value(read_applied(txn).index))
    return std::unexpected(ec::not_found);
  const auto posts = find_posts(txn, log_index{command.place}, command.who);
  if (command.message.is_zero() && !posts.empty() && is_pruned(txn, log_index{command.place})) {
    if (posts.size() > 1)
      return std::unexpected(ec::not_found);
    command.message = *posts.begin();
  }
  if (posts.contains(command.message))
    return command;
  if (is_pruned(txn, log_index{command.place}) || has_tombstone(txn, command.message))
    return std::nullopt;
  const auto record = read_past(txn, log_index{command.place});
  const auto batch = batch_of(record.entry);
  if (command.message.is_zero() && batch && batch->size() == 1)
    command.message = batch->link(0);
  if (posts.contains(command.message))
    return command;
  return find_own_message(txn, command).transform([&](std::uint16_t leaf) {
    return batch->is_gone(leaf) ? std::nullopt : std::optional{command};
  });
}

void apply_retention_command(applying& at, const retention_command& what, entry_result& out) {
  using kind = retention_command::kind;
  out.identity = what.who;
  out.code = validate_retention_command(at.txn, what);
  if (out.code != ec::ok)
    return;
  auto standing = read_retention(at.txn);
  redaction_plan work{at, what.what == kind::step ? std::min(what.place, step_budget) : step_budget};
  switch (what.what) {
    case kind::rules: standing.rules = what.rules; break;
    case kind::message: erase_message(work, what); break;
    case kind::inbox:
      clear_inbox(at.txn, what.who, std::min(inbox_position{what.place}, read_inbox_head(at.txn, what.who)));
      break;
    case kind::step: take_step(work, standing, std::min(what.until, at.now)); break;
    case kind::cut:
    case kind::base_snapshot: out.code = settle_cut(at, what); break;
    case kind::person:
      if (!is_erased(at.txn, what.who) && !postpone_erasure(at, what)) {
        erase_person(at, what.who);
        standing.people.wanted = at.index;
      }
  }
  work.finish();
  standing.newest = at.index;
  put_named<table::state>(at.txn, "lives", standing);
}

void apply_erasures_restored(applying& at, const std::vector<erasure>& what, entry_result& out) {
  // Stored data: logs below level 3.
  if (at.level < level_of_copies)
    return;
  auto standing = read_retention(at.txn);
  redaction_plan work{at, step_budget};
  for (const auto& each : what) {
    if (each.what == erasure::kind::message) {
      erase_everywhere(work, log_index{each.place}, each.message);
    } else if (each.what == erasure::kind::inbox) {
      empty_inbox_again(at, each);
    } else if (!is_erased(at.txn, each.who) && !find_bot(at.txn, each.who)) {
      // Nothing compensates here: the work may have ended in another way in the period that the restore has lost.
      erase_person(at, each.who);
      standing.people.wanted = at.index;
    }
  }
  work.finish();
  standing.newest = at.index;
  put_named<table::state>(at.txn, "lives", standing);
  out.code = ec::ok;
}

void keep_only_what_counts(applying& at, const entry_result& out) {
  redaction_plan work{at};
  const auto* bot = std::get_if<committed_content>(&at.entry.what);
  for (std::uint16_t leaf = 0; leaf < out.outcomes.size(); ++leaf)
    if (const auto code = out.outcomes[leaf].code;
        code != outcome_code::accepted && code != outcome_code::fork && !SIGNET_BUG("RESENT_STAYS"))
      work.parts_of(at.index).leaves.insert(leaf);
  if (const auto refused = bot && out.code != ec::ok ? batch_of(at.entry) : std::nullopt)
    for (std::uint16_t leaf = 0; leaf < refused->size(); ++leaf)
      work.parts_of(at.index).leaves.insert(leaf);
  if (const auto batch = at.txn.count(table::tombstones::ref) > 0 ? batch_of(at.entry) : std::nullopt)
    for (std::uint16_t leaf = 0; leaf < batch->size(); ++leaf)
      if (has_tombstone(at.txn, batch->link(leaf)))
        work.parts_of(at.index).leaves.insert(leaf);
  // A replay also knows by this that the operator's turn did not count.
  if (bot && bot->is_of_operator() && out.code != ec::ok)
    for (std::uint16_t item = 0; item < count_items(bot->turns); ++item)
      work.parts_of(at.index).items.insert(item);
  // Stored data: logs below level 3.
  if (at.level >= level_of_mentions)
    add_mentions(at, out);
  // Of a person's batch, all that is from or to the erased was refused.
  if (out.kind != entry_kind::batch_accepted && at.txn.count(table::erased::ref) > 0) {
    purge_record(work, work.read(at.index));
    for (std::size_t i = 0; bot && i < bot->turns.size(); ++i)
      if (is_erased(at.txn, bot->turns[i].user))
        forget_user(at.txn, bot->bot, bot->turns[i].user);
  }
  work.finish();
}

void delete_row_secrets(applying& at) {
  if (at.ended_file_keys.empty() && at.ended_items.empty())
    return;
  redaction_plan work{at};
  for (const auto& each : std::exchange(at.ended_file_keys, {}))
    if (erase<table::file_keys>(at.txn, each))
      work.parts_of(each.begun).items.insert(0);
  for (const auto& [index, item] : std::exchange(at.ended_items, {}))
    work.parts_of(index).items.insert(item);
  work.finish();
}

} // namespace signet::storage
