#include "storage/retention/pruned_runs.hpp"

#include "storage/views/pruned.hpp"
#include "storage/views/quota.hpp"
#include "storage/views/read.hpp"
#include "storage/views/runs.hpp"

#include <algorithm>
#include <map>

namespace signet::storage {
namespace {

/// The row that holds `number` and those before it, as far as all their runs are pruned. One that was the last has
/// waited for this.
template <class Table>
void drop_runs(write_txn& txn, const auto& whose, auto number, auto last, const auto& before_erasing) {
  using key = typename Table::key;
  auto at = decode_key<Table>(txn.at_or_after(Table::ref, encode_key(key{whose, number})).value());
  for (bool first = true; const auto run = get<Table>(txn, at); first = false) {
    auto begins = value(run->first);
    for (const auto& each : run->before)
      begins -= each.count;
    if (at.last != last && is_pruned(txn, run->index) &&
        std::ranges::all_of(run->before, [&](const auto& each) { return is_pruned(txn, each.index); })) {
      before_erasing(begins, at.last);
      erase<Table>(txn, at);
    } else if (!first) {
      return;
    }
    at.last = decltype(number){begins - 1};
  }
}

void move_edges(write_txn& txn, const lane_id& lane, lane_number first, lane_number last, inbox_position position,
                const link& last_link) {
  const lane_run_key before{lane, lane_number{value(first) - 1}};
  if (const auto edge = get<table::lane_edges>(txn, before)) {
    erase<table::inbox_edges>(txn, {lane.recipient, edge->position});
    erase<table::lane_edges>(txn, before);
  }
  if (const auto behind = find_place(txn, lane, next(last)); !behind || !behind->is_pruned()) {
    put<table::lane_edges>(txn, {lane, last}, {position});
    put<table::inbox_edges>(txn, {lane.recipient, position}, {last_link});
  }
}

} // namespace

std::size_t prune_runs(write_txn& txn, log_index index, const stored_batch& batch, const leaf_list& accepted,
                       const audiences& many) {
  struct run {
    lane_number first{}, last{};
    std::uint16_t last_leaf = 0;
  };
  std::map<permalink, run> runs;
  for (std::size_t i = 0; i < accepted.size(); ++i) {
    const auto header = read_header(batch.body(accepted.at(i))).value();
    auto& to = runs.try_emplace(header.recipient, run{header.n}).first->second;
    to.last = header.n;
    to.last_leaf = accepted.at(i);
  }
  const auto drop_from_inbox = [&](const permalink& who, inbox_position position) {
    if (value(position) != 0)
      drop_runs<table::inbox>(
          txn, who, position, read_inbox_head(txn, who),
          [&](std::uint64_t first, inbox_position last) { count_pruned(txn, who, inbox_position{first}, last); });
  };
  for (const auto& [recipient, each] : runs) {
    const lane_id lane{batch.signer(), recipient};
    const auto position = position_of(txn, recipient, index, each.last_leaf);
    if (recipient != to_many)
      move_edges(txn, lane, each.first, each.last, position, batch.link(each.last_leaf));
    drop_runs<table::lanes>(txn, lane, each.last, read_lane(txn, lane).n, [](auto...) {});
    drop_from_inbox(recipient, position);
  }
  auto touched = runs.size();
  for (const auto& [leaf, people] : many) {
    erase<table::holders>(txn, {index, leaf});
    for (const auto& who : people)
      drop_from_inbox(who, position_of(txn, who, index, leaf));
    touched += people.size();
  }
  return touched;
}

link pruned_link(const read_txn& txn, const permalink& who, inbox_position position) {
  edge_row unknown;
  unknown.link.raw.fill(0xff);
  return get<table::inbox_edges>(txn, {who, position}).value_or(unknown).link;
}

} // namespace signet::storage
