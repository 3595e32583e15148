#include "storage/retention/sweep.hpp"

#include "messages/util/failpoints.hpp"
#include "storage/retention/copies.hpp"
#include "storage/retention/mentions.hpp"
#include "storage/retention/need.hpp"
#include "storage/retention/pruned_runs.hpp"
#include "storage/seals/sealing.hpp"
#include "storage/snapshot/earlier_rows.hpp"
#include "storage/tables/precondition.hpp"
#include "storage/views/level.hpp"
#include "storage/views/pruned.hpp"
#include "storage/views/quota.hpp"

namespace signet::storage {
namespace {

std::optional<log_index> next_revisit(const read_txn& txn, log_index behind) {
  const auto found = txn.at_or_after(table::revisits::ref, encode_key(index_key{next(behind)}));
  return found ? std::optional{decode_key<table::revisits>(*found).index} : std::nullopt;
}

/// Only what is sealed is pruned, and the newest tree head stays.
log_index sealed_end(const read_txn& txn) { return log_index{find_tree_head(txn).value_or(tree_head{}).size}; }

bool is_login(const event_row& event) {
  using enum security_kind;
  return std::ranges::count(std::array{login_ok, session_renewed, session_expired, takeover},
                            find_security_kind(event.kind)) > 0;
}

class sweeper {
public:
  sweeper(redaction_plan& work, const retention_row& standing, wall_ms until)
      : work_{work}, txn_{work.at.txn}, standing_{standing}, until_{until}, sealed_end_{sealed_end(txn_)} {}

  void look_at(const past_record& record) {
    if (standing_.rules.events == 0)
      work_.drop_events(record, is_login);
    const auto by_head = settle_tree_head(record.index), own = find_need(work_, standing_, record);
    if (by_head == need::for_now || own == need::for_now)
      put<table::revisits>(txn_, {record.index}, {});
    else if (by_head == need::none && own == need::none)
      prune(record);
  }

  /// Whether anything was pruned.
  bool finish() {
    bytes row;
    for (const auto& [first, last] : pruned_) {
      append_u64(row, value(first));
      append_u64(row, value(last));
    }
    if (!row.empty())
      put<table::pending_deletions>(txn_, {work_.at.index}, {row});
    return !row.empty();
  }

private:
  /// The path from the last record under a head is what proves growth from it.
  need settle_tree_head(log_index size) {
    const auto head = get<table::tree_heads>(txn_, {size});
    if (!head)
      return need::none;
    if (value(head->time) / day_ms != value(find_tree_head_over(txn_, next(size)).value().time) / day_ms)
      return need::lasting;
    if (!is_over(head->time, standing_.rules.records, until_))
      return need::for_now;
    erase<table::tree_heads>(txn_, {size});
    return need::none;
  }

  void keep_cursors(const past_record& record, const std::vector<cursor_moved>& moves) {
    const auto span_ms = std::min(day_ms, std::uint64_t{standing_.rules.records} * 1'000);
    const wall_ms by{(value(record.entry.time) / span_ms + 1) * span_ms};
    for (const auto& each : moves) {
      const old_cursor_key key{by, {each.identity, each.device}};
      work_.spend(4);
      if (each.position > get<table::old_cursors>(txn_, key).value_or(cursor_row{}).position &&
          was_taken(txn_, each, record.index))
        put<table::old_cursors>(txn_, key, {each.position});
    }
  }

  void prune(const past_record& record) {
    require_before_deleting(record.index < sealed_end_, "a tree head covers every pruned record", record.index);
    require_before_deleting(!is_pruned(txn_, record.index), "a record is pruned only once", record.index);
    if (const auto* moves = std::get_if<std::vector<cursor_moved>>(&record.entry.what);
        moves && record.index > standing_.read)
      keep_cursors(record, *moves);
    if (version_of(record.entry)) // no erasure would find this copy of a profile while it waits to be deleted
      work_.parts_of(record).leaves.insert(0);
    const auto batch = batch_of(record.entry);
    const auto accepted = batch ? find_sealed_batch(txn_, record.index).value().accepted : leaf_list{};
    prune_leaf(txn_, record.index, leaf_from_bytes(txn_, record.index));
    work_.spend(3 + (batch ? 8 * prune_runs(txn_, record.index, *batch, accepted, audiences_of(record.entry)) : 0));
    erase<table::partly_accepted>(txn_, {record.index});
    forget_copies_in(txn_, record.index);
    // Stored data: logs below level 3.
    if (work_.at.level >= level_of_mentions)
      forget_mentions(txn_, record);
    if (pruned_.empty() || next(pruned_.back().second) != record.index)
      pruned_.emplace_back(record.index, record.index);
    pruned_.back().second = record.index;
  }

  redaction_plan& work_;
  write_txn& txn_;
  const retention_row& standing_;
  const wall_ms until_;
  const log_index sealed_end_;
  std::vector<std::pair<log_index, log_index>> pruned_;
};

/// False: the budget is spent before the round is.
bool sweep_on(redaction_plan& work, sweeper& one, pruning_row& round, std::uint32_t life_s) {
  auto& txn = work.at.txn;
  for (const auto end = sealed_end(txn); work.may_go_on();) {
    const auto again = next_revisit(txn, round.revisits);
    const auto index = again.value_or(next(round.front));
    if (index >= end)
      return true;
    const auto record = work.read(index);
    if (!is_over(record.entry.time, life_s, round.began))
      return true;
    if (again)
      erase<table::revisits>(txn, {index});
    one.look_at(record);
    round.revisits = index;
    round.front = std::max(round.front, index);
  }
  return false;
}

} // namespace

bool is_sweep_due(const read_txn& txn, const retention_ttls& rules, wall_ms until) {
  const auto round = read_pruning(txn);
  if (round.sweeps || round.waits() || rules.records == 0 || value(round.began) == 0)
    return round.sweeps;
  const auto every_ms = std::min(7 * day_ms, std::uint64_t{rules.records} * 1'000 / 8);
  if (round.began <= read_applied(txn).last_time &&
      value(until) < value(round.began) + every_ms) // else the clock was set back
    return false;
  return txn.count(table::revisits::ref) > 0 || has_work(txn, round.front, sealed_end(txn), rules.records, until);
}

void sweep(redaction_plan& work, const retention_row& standing, wall_ms until) {
  auto& txn = work.at.txn;
  if (!work.may_go_on() || !is_sweep_due(txn, standing.rules, until))
    return;
  auto round = read_pruning(txn);
  if (!round.sweeps) {
    round.began = until;
    round.revisits = {};
    round.has_pruned = false;
  }
  sweeper one{work, standing, round.began};
  round.sweeps = !sweep_on(work, one, round, standing.rules.records);
  round.has_pruned = one.finish() || round.has_pruned;
  if (!round.sweeps && round.has_pruned)
    round.cut = work.at.index;
  put_pruning(txn, round);
  SIGNET_FAILPOINT("records_folded");
}

ec settle_cut(applying& at, const retention_command& what) {
  auto round = read_pruning(at.txn);
  if (!round.waits() || round.cut != what.mark.index)
    return ec::version_conflict;
  if (what.what == retention_command::kind::cut) {
    round.cut = at.index;
  } else {
    round.base_snapshot = what.mark;
    put_snapshot_mark(at.txn, what.mark);
    SIGNET_FAILPOINT("beginning_moved");
  }
  put_pruning(at.txn, round);
  return ec::ok;
}

} // namespace signet::storage
