#include "storage/retention/mentions.hpp"

#include "storage/retention/erasure.hpp"
#include "storage/retention/redaction_plan.hpp"
#include "storage/seals/stored_tree.hpp"
#include "storage/views/actors.hpp"
#include "storage/views/pruned.hpp"
#include "storage/views/runs.hpp"

namespace signet::storage {
namespace {

/// The row of table `state` that names the newest record whose mentions are not listed yet.
constexpr std::string_view unlisted_name = "mentions unlisted";

void add_parties(const entry_content& entry, std::set<permalink>& out) {
  if (const auto batch = batch_of(entry)) {
    out.insert(permalink{batch->signer().raw});
    each_header(*batch, [&](std::uint16_t, const message_header& header) { out.insert(header.recipient); });
  }
}

void add_people_of_turns(const std::vector<bot_turn>& turns, std::set<permalink>& out) {
  for (const auto& turn : turns)
    out.insert(turn.user);
  each_actor_part(turns, [&](std::uint16_t, const bot_turn&, const auto& part) { out.insert(person_of(part)); });
}

/// The ids whose erasure makes purge_record delete something from this entry, apart from the authors of copies.
/// `with_batch`: including the signing key and the recipients of its batch.
std::set<permalink> ids_in(const entry_content& entry, bool with_batch) {
  std::set<permalink> out;
  switch (properties_of(entry.kind).personal) {
    case personal_data::none:
    case personal_data::messages: break;
    case personal_data::turns: add_people_of_turns(std::get<committed_content>(entry.what).turns, out); break;
    case personal_data::profile:
      if (const auto version = version_of(entry))
        out.insert(version->permalink());
      break;
    case personal_data::addresses:
      for (const auto& event : std::get<std::vector<security_event>>(entry.what))
        out.insert(permalink::from(event.what.subject).value_or(permalink{}));
      break;
  }
  if (with_batch)
    add_parties(entry, out);
  out.erase(permalink{});
  out.erase(to_many);
  return out;
}

bool is_in_inbox(const read_txn& txn, const permalink& who, log_index index) {
  const auto last = txn.last_with_prefix(table::inbox::ref, who.view());
  const auto newest = last ? decode_value<table::inbox>(*last).index : log_index{};
  return newest == index ||
         (newest > index && inbox_head_before(txn, who, index) != inbox_head_before(txn, who, next(index)));
}

/// Its id is the hash of its name, so it is never erased as a person.
bool is_keyed_actor(const read_txn& txn, const permalink& bot, const permalink& id) {
  const auto name = find_actor_name(txn, bot, id);
  return !name.empty() && !name.starts_with("user/");
}

/// Returns the number of ids that it has looked at.
std::size_t list_mentions(write_txn& txn, log_index index, const entry_content& entry, bool keeps_refused) {
  const auto* turns = std::get_if<committed_content>(&entry.what);
  const auto ids = ids_in(entry, keeps_refused);
  for (const auto& id : ids)
    if (!is_in_inbox(txn, id, index) && !(turns && is_keyed_actor(txn, turns->bot, id)) && !is_erased(txn, id))
      put<table::mentions>(txn, {digest{id.raw}, index}, {});
  return ids.size();
}

void purge_and_list(redaction_plan& work, const past_record& record) {
  purge_record(work, record);
  const auto batch = batch_of(record.entry);
  const bool has_refused =
      batch && find_sealed_batch(work.at.txn, record.index).value().accepted.size() != batch->size();
  work.spend(list_mentions(work.at.txn, record.index, record.entry, has_refused));
}

/// A record may be in many lanes of one key. It is listed first, so that it is read only once.
void list_runs(redaction_plan& work, const digest& id, const auto& newest) {
  const auto list = [&](log_index index) {
    work.spend(1);
    if (!is_pruned(work.at.txn, index))
      put<table::mentions>(work.at.txn, {id, index}, {});
  };
  for (const auto& each : newest.before)
    list(each.index);
  list(newest.index);
}

/// The first row from `from` on whose key begins with `id`.
template <class Table>
std::optional<std::pair<typename Table::key, typename Table::value>> next_row_of(const read_txn& txn, const digest& id,
                                                                                 const typename Table::key& from) {
  const auto found = txn.at_or_after(Table::ref, encode_key(from));
  if (!found || !as_text(found->key).starts_with(as_text(id.view())))
    return std::nullopt;
  return std::pair{decode_key<Table>(*found), decode_value<Table>(*found)};
}

/// Takes one row of a lane, one row of the inbox or one record, in this order.
void advance_purge(redaction_plan& work, const purge_key& key, purge_row listed) {
  auto& txn = work.at.txn;
  const auto& id = key.id;
  if (const auto lane = next_row_of<table::lanes>(txn, id, {{public_key{id.raw}, listed.recipient}, next(listed.n)})) {
    list_runs(work, id, lane->second);
    listed.recipient = lane->first.lane.recipient;
    listed.n = lane->first.last;
    put<table::purges>(txn, key, listed);
  } else if (const auto inbox = next_row_of<table::inbox>(txn, id, {permalink{id.raw}, next(listed.position)})) {
    list_runs(work, id, inbox->second);
    listed.position = inbox->first.last;
    put<table::purges>(txn, key, listed);
  } else if (const auto mention = next_row_of<table::mentions>(txn, id, {id})) {
    erase<table::mentions>(txn, mention->first);
    purge_record(work, work.read(mention->first.index));
  } else {
    work.spend(1);
    erase<table::purges>(txn, key);
  }
}

} // namespace

void begin_mentions(applying& at) { put_named<table::state>(at.txn, unlisted_name, index_row{at.index}); }

void add_mentions(applying& at, const entry_result& out) {
  // All other refused messages are deleted by the entry that carries them.
  const bool has_fork = std::ranges::count(out.outcomes, outcome_code::fork, &outcome::code) > 0;
  list_mentions(at.txn, at.index, at.entry, has_fork);
}

void forget_mentions(write_txn& txn, const past_record& record) {
  for (const auto& id : ids_in(record.entry, true))
    erase<table::mentions>(txn, {digest{id.raw}, record.index});
}

mention_key mention_of_copy(const permalink& author, log_index index) { return {digest{author.raw}, index, true}; }

void queue_purge(applying& at, const permalink& who) {
  std::set<digest> ids{digest{who.raw}};
  scan<table::identity_versions>(at.txn, who.view(), [&](const identity_version_key& key, const auto& row) {
    if (key.identity != who)
      return false;
    for (const auto version = identity_version::open_stored(row.published).value(); const auto& each : version.keys())
      ids.insert(digest{each.key.raw});
    return true;
  });
  for (const auto& id : ids)
    put<table::purges>(at.txn, {at.index, id}, {});
}

void purge_mentioned(redaction_plan& work, purge& progress) {
  auto& txn = work.at.txn;
  if (progress.done >= progress.wanted)
    return;
  // This pass also completes the erasures from before level 3, which are not queued.
  const auto unlisted = read_named<table::state, index_row>(txn, unlisted_name).index;
  for (progress.at = unlisted; value(progress.at) != 0 && work.may_go_on();
       progress.at = previous_kept(txn, progress.at))
    purge_and_list(work, work.read(progress.at));
  if (progress.at != unlisted)
    put_named<table::state>(txn, unlisted_name, index_row{progress.at});
  if (value(progress.at) != 0)
    return;
  auto first = txn.at_or_after(table::purges::ref, {});
  for (; first && work.may_go_on(); first = txn.at_or_after(table::purges::ref, {}))
    advance_purge(work, decode_key<table::purges>(*first), decode_value<table::purges>(*first));
  progress.done = first ? log_index{value(decode_key<table::purges>(*first).erasure) - 1} : progress.wanted;
  progress.end = progress.done;
}

} // namespace signet::storage
