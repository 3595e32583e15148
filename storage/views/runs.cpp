#include "storage/views/runs.hpp"

#include "storage/views/pruned.hpp"
#include "storage/views/read.hpp"

namespace signet::storage {
namespace {

template <class Table>
void put_run(write_txn& txn, const auto& whose, typename Table::value run, bool prunes) {
  constexpr std::size_t pruned_max = 15;
  using number = decltype(run.first);
  const typename Table::key tail{whose, number{value(run.first) - 1}};
  if (auto last = prunes ? get<Table>(txn, tail) : std::nullopt;
      last && last->before.size() < pruned_max && last->leaves.begin() + 1 == last->leaves.end()) {
    run.before = std::move(last->before);
    run.before.push_back({last->index, last->leaves.begin()->first, last->leaves.begin()->count});
    if constexpr (requires { run.size_bytes; })
      run.before.back().size_bytes = last->size_bytes;
    erase<Table>(txn, tail);
  }
  put<Table>(txn, {whose, number{value(run.first) + run.leaves.size() - 1}}, run);
}

std::optional<inbox_run> run_at(const read_txn& txn, const permalink& who, std::uint64_t position) {
  std::optional<inbox_run> out;
  scan_inbox(txn, who, inbox_position{position}, [&](const inbox_run& run) { return !(out = run); });
  return out;
}

} // namespace

void add_run(write_txn& txn, const lane_id& lane, lane_run run, bool prunes) {
  put_run<table::lanes>(txn, lane, std::move(run), prunes);
}
void add_run(write_txn& txn, const permalink& recipient, inbox_run run, bool prunes) {
  put_run<table::inbox>(txn, recipient, std::move(run), prunes);
}

std::optional<lane_place> find_place(const read_txn& txn, const lane_id& lane, lane_number n) {
  const auto found = txn.at_or_after(table::lanes::ref, encode_key(lane_run_key{lane, n}));
  if (value(n) == 0 || !found || decode_key<table::lanes>(*found).lane != lane)
    return std::nullopt;
  const auto run = decode_value<table::lanes>(*found);
  const auto last = decode_key<table::lanes>(*found).last;
  auto first = value(run.first);
  if (n >= run.first && value(last) - first + 1 == run.leaves.size())
    return is_pruned(txn, run.index)
               ? lane_place{}
               : lane_place{run.index, run.leaves.at(value(n) - first), n == last ? run.last_link : link{}};
  for (auto each = run.before.rbegin(); n < run.first && each != run.before.rend(); ++each)
    if (first -= each->count; value(n) >= first)
      return is_pruned(txn, each->index)
                 ? lane_place{}
                 : lane_place{each->index, static_cast<std::uint32_t>(each->leaf + value(n) - first)};
  if (value(n) < first && has_pruned(txn))
    return lane_place{};
  throw storage_failure(ec::corrupt, "lane " + lane.signer.hex() + " to " + lane.recipient.hex() +
                                         " lacks n = " + to_string(n) + "; run: signet verify DATA");
}

void scan_inbox(const read_txn& txn, const permalink& who, inbox_position from,
                const std::function<bool(const inbox_run&)>& visit) {
  scan<table::inbox>(txn, encode_key(inbox_run_key{who, from}), [&](const inbox_run_key& key, const inbox_run& newest) {
    if (key.recipient != who)
      return false;
    if (key.last != last_of(newest))
      detail::throw_undecodable(table::inbox::ref, encode_key(key));
    auto first = value(newest.first);
    for (const auto& each : newest.before)
      first -= each.count;
    for (const auto& each : newest.before) {
      inbox_run run{each.index, inbox_position{first}, each.size_bytes, {}};
      if (first += each.count; first <= value(from))
        continue;
      for (std::uint16_t i = 0; i < each.count; ++i)
        run.leaves.add(static_cast<std::uint16_t>(each.leaf + i));
      if (!visit(run))
        return false;
    }
    return visit(newest);
  });
}

inbox_position inbox_head_before(const read_txn& txn, const permalink& who, log_index index) {
  std::uint64_t low = 0, high = value(read_inbox_head(txn, who));
  for (auto probe = std::uint64_t{1}; low < high;
       probe = (low + high + 1) / 2) { // most devices are older than their first message
    const auto run = run_at(txn, who, probe).value();
    if (run.index == index)
      return inbox_position{value(run.first) - 1};
    if (run.index < index)
      low = value(last_of(run));
    else
      high = std::min(probe, value(run.first)) - 1;
  }
  return inbox_position{low};
}

inbox_position position_of(const read_txn& txn, const permalink& who, log_index index, std::uint32_t leaf) {
  const auto run = run_at(txn, who, value(inbox_head_before(txn, who, index)) + 1);
  for (std::size_t i = 0; run && run->index == index && i < run->leaves.size(); ++i)
    if (run->leaves.at(i) == leaf)
      return inbox_position{value(run->first) + i};
  return {};
}

} // namespace signet::storage
