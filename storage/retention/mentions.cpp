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
    case personal_data::row_secret:
    case personal_data::row_values:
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
std::size_t list_mentions(write_txn& txn, log_index index, const entry_content& entry, bool with_batch) {
  const auto* turns = std::get_if<committed_content>(&entry.what);
  const auto ids = ids_in(entry, with_batch);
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

/// Passes one run of the lanes of a signing key. False: none is left.
bool purge_sent(redaction_plan& work, const public_key& signer, purge_row& passed) {
  const auto found =
      work.at.txn.at_or_after(table::lanes::ref, encode_key(lane_run_key{{signer, passed.recipient}, next(passed.n)}));
  const auto key = found ? decode_key<table::lanes>(*found) : lane_run_key{};
  if (!found || key.lane.signer != signer)
    return false;
  const auto newest = decode_value<table::lanes>(*found);
  const auto passed_n = key.lane.recipient == passed.recipient ? value(passed.n) : 0;
  auto index = newest.index;
  auto first_leaf = newest.leaves.at(0);
  passed.recipient = key.lane.recipient;
  passed.n = key.last;
  auto last_n = value(newest.first) - 1;
  for (auto each = newest.before.rbegin(); each != newest.before.rend() && last_n > passed_n; ++each) {
    index = each->index;
    first_leaf = each->leaf;
    passed.n = lane_number{last_n};
    last_n -= each->count;
  }
  // A batch may be in many lanes. It is read only for that of its first message.
  if (first_leaf == 0)
    purge_record(work, work.read(index));
  else
    work.spend(1);
  return true;
}

bool purge_received(redaction_plan& work, const permalink& who, purge_row& passed) {
  std::optional<inbox_run> run;
  scan_inbox(work.at.txn, who, next(passed.position), [&](const inbox_run& first) { return !(run = first); });
  if (!run)
    return false;
  passed.position = last_of(*run);
  purge_record(work, work.read(run->index));
  return true;
}

bool purge_listed(redaction_plan& work, const digest& id) {
  const auto found = work.at.txn.last_with_prefix(table::mentions::ref, id.view());
  if (!found)
    return false;
  const auto key = decode_key<table::mentions>(*found);
  erase<table::mentions>(work.at.txn, key);
  purge_record(work, work.read(key.index));
  return true;
}

/// Continues until the purge is complete or the budget is spent. It adds no rows, so it also works on a full disk.
void advance_purge(redaction_plan& work, const purge_key& key, purge_row passed) {
  while (work.may_go_on())
    if (!purge_sent(work, public_key{key.id.raw}, passed) && !purge_received(work, permalink{key.id.raw}, passed) &&
        !purge_listed(work, key.id)) {
      work.spend(1);
      erase<table::purges>(work.at.txn, key);
      return;
    }
  put<table::purges>(work.at.txn, key, passed);
}

} // namespace

void begin_mentions(applying& at) { put_named<table::state>(at.txn, unlisted_name, index_row{at.index}); }

void add_mentions(applying& at, const entry_result& out) {
  const auto has = [&](outcome_code code) { return std::ranges::count(out.outcomes, code, &outcome::code) > 0; };
  // Forks are the only refused messages that are kept. purge_sent misses a batch whose first message was refused.
  const bool lanes_miss_messages =
      has(outcome_code::fork) || (has(outcome_code::accepted) && out.outcomes.front().code != outcome_code::accepted);
  list_mentions(at.txn, at.index, at.entry, lanes_miss_messages);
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
  // Stored data: records from below level 3 are not listed, and their erasures are not queued. This pass does both.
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
