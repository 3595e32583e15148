#include "storage/log/times.hpp"

#include "messages/entries/entries.hpp"
#include "storage/log/event_log.hpp"
#include "storage/raft/types.hpp"
#include "storage/tables/tables.hpp"

namespace signet::storage {
namespace {

struct timed {
  std::uint64_t index = 0;
  wall_ms time{};
};

/// The first command in [from, end): what stands between them has no time.
std::optional<timed> first_time(const read_txn& txn, std::uint64_t from, std::uint64_t end) {
  for (; (from = value(event_log::find_first(txn, log_index{from}).value_or(log_index{end}))) < end; ++from) {
    const auto record = event_log::find(txn, log_index{from});
    if (record && static_cast<raft::entry_type>(record->type) == raft::entry_type::command)
      if (const auto time = entry_time(record->payload))
        return timed{from, *time};
  }
  return std::nullopt;
}

} // namespace

bool knows_time(const read_txn& txn, wall_ms after, wall_ms until) {
  const auto first = event_log::find_first(txn);
  if (!first)
    return false;
  const auto end = value(event_log::find_head(txn).index) + 1;
  auto from = value(*first), to = end;
  while (from < to) { // the first entry later than `after`, if any, is in [from, to]
    const auto middle = from + (to - from) / 2;
    const auto found = first_time(txn, middle, to);
    if (found && found->time <= after)
      from = found->index + 1;
    else
      to = middle;
  }
  const auto found = first_time(txn, from, end);
  return found && found->time <= until;
}

std::optional<clock_set> find_clock_set(const read_txn& txn) {
  const auto row = get<table::state>(txn, {"clock"});
  if (!row || row->raw.size() != 16)
    return std::nullopt;
  return clock_set{log_index{read_u64(row->raw.data())}, wall_ms{read_u64(row->raw.data() + 8)}};
}

void put_clock_set(write_txn& txn, const clock_set& what) {
  bytes row;
  append_u64(row, value(what.index));
  append_u64(row, value(what.time));
  put<table::state>(txn, {"clock"}, {row});
}

} // namespace signet::storage
