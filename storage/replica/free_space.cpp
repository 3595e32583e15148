// How much room there is on this disk and in this map, and what may still be written.
//
// The problem: LMDB answers a disk without room like a broken one, and the process ends. In a cluster one node that is
// full would come back, take the next entries, and end again. The idea: a member that is full takes no entries. For
// consensus they were lost on the way, and are sent again when there is room; what is left goes into terms and votes,
// so the member votes, answers and serves what it has.

#include "messages/entries/entry_reader.hpp"
#include "storage/replica/disk_reserve.hpp"
#include "storage/replica/state.hpp"

#include <algorithm>

namespace signet::storage {

namespace {

/// What proposals from the reserve leave free, and entries of a leader: a sixteenth.
constexpr std::uint64_t last_parts = 16;
/// What comes without end leaves a quarter. So do the messages of a leader, until it has handed over to who has more
/// room.
constexpr std::uint64_t routine_parts = 4;
/// Below it nothing is written but terms and votes, a few pages each, however small the map is.
constexpr std::uint64_t last_bytes = 128ULL << 10;
/// Applying even one entry copies pages of every table that it changes, and a bot's commit changes dozens.
constexpr std::uint64_t apply_bytes = 3 * last_bytes;
/// What an entry takes with its effects, when many of them fall on pages of their own. Generous: the next turn measures
/// again.
constexpr std::uint64_t bytes_of_entry = 16ULL << 10, bytes_of_payload_byte = 16;

/// A node does without writing these when it must: see actors/delivery/unwritten.hpp.
bool is_routine(bytes_view entry) {
  return properties_of(static_cast<entry_kind>(entry_kind_number(entry).value_or(0))).priority == write_priority::low;
}

/// Redaction needs space before it frees any: it rewrites records, and one of them may have the maximum size.
std::uint64_t bytes_to_redact(bytes_view entry) {
  if (entry_kind_number(entry) != static_cast<std::uint16_t>(entry_kind::forgetting))
    return 0;
  const aligned_bytes copy{entry};
  const auto content = read_entry(copy.view());
  const auto* what = content ? std::get_if<retention_command>(&content->what) : nullptr;
  return entry_bytes_max + (what && what->what == retention_command::kind::step ? what->place << 10 : 0);
}

std::uint64_t above(std::uint64_t free, std::uint64_t kept) { return free > kept ? free - kept : 0; }

} // namespace

const space& replica_store::state::measured() {
  if (!free_space) {
    free_space = measure();
    free_space->disk_free_bytes = above(free_space->disk_free_bytes, backlog_bytes());
    free_space->map_used_bytes += backlog_bytes();
    taken_bytes = 0;
  }
  return *free_space;
}

std::uint64_t replica_store::state::free_above(std::uint64_t parts) {
  const auto& found = measured();
  const auto kept = [parts](std::uint64_t reserve) {
    return std::max(reserve / parts, last_bytes * (last_parts / parts));
  };
  const auto on_disk = disk_reserve_bytes(found.disk_bytes, options.reserve_bytes, options.reserve_percent);
  const auto in_map = std::min(options.reserve_bytes, found.map_bytes / 100 * options.reserve_percent);
  const auto free_with = [&](std::uint64_t inside) {
    return std::min(above(found.disk_free_bytes + inside, kept(on_disk)),
                    above(above(found.map_bytes + inside, found.map_used_bytes), kept(in_map)));
  };
  // A reader may hold free pages, and a large row may fit none: then the file grows, which it may do into half of the
  // reserve.
  return parts == 1 && free_with(0) == 0 ? std::min(free_with(reusable_bytes()), free_above(2)) : free_with(0);
}

std::uint64_t replica_store::state::reusable_bytes() {
  constexpr std::uint64_t in_use_by_commits_bytes = 16U << 20;
  return above(env->measure().map_used_bytes / 16 * 15, env->read().live_bytes(all_tables()) + in_use_by_commits_bytes);
}

bool replica_store::state::only_map_is_low() {
  const auto on_disk = disk_reserve_bytes(measured().disk_bytes, options.reserve_bytes, options.reserve_percent);
  return disk_low(false) && measured().disk_free_bytes > std::max(on_disk, last_bytes * last_parts);
}

bool replica_store::state::disk_low(bool from_reserve) { return free_above(from_reserve ? last_parts : 1) == 0; }

peer::room replica_store::state::room() {
  if (const auto free = free_above(last_parts); free == 0 || free < missing_bytes)
    return peer::room::full;
  return free_above(routine_parts) == 0 ? peer::room::scarce : disk_low(false) ? peer::room::low : peer::room::fine;
}

status replica_store::state::may_propose(bytes_view entry, bool from_reserve, bool leading) {
  const auto here = [&] {
    return only_map_is_low() ? "the store has reached storage.map_bytes"
                             : std::to_string(measured().disk_free_bytes >> 20) + " MiB free";
  };
  if (!leading) // the leader's answer would be a place in the log that this node does not reach
    return room() == peer::room::full
               ? fail(ec::disk_full, "this node takes no entries; the others go on", error_cause::takes_no_entries)
               : status{};
  const auto refused_at = !from_reserve ? peer::room::low : is_routine(entry) ? peer::room::scarce : peer::room::full;
  if (majority.room >= refused_at)
    return fail(ec::disk_full, "no majority of the voters has enough free space: " + majority.short_of);
  const auto parts = refused_at == peer::room::full        ? last_parts
                     : from_reserve || majority.of_several ? routine_parts
                                                           : 1;
  return free_above(parts) == 0 || free_above(last_parts) < bytes_to_redact(entry) ? fail(ec::disk_full, here())
                                                                                   : status{};
}

void replica_store::state::keep_what_fits(raft::append_entries& range) {
  if (range.entries.empty())
    return;
  const auto free = free_above(last_parts);
  std::size_t fit = 0;
  for (; fit < range.entries.size(); ++fit) {
    const auto needed = bytes_of_entry + bytes_of_payload_byte * range.entries[fit].payload.size() +
                        bytes_to_redact(range.entries[fit].payload);
    if (taken_bytes + needed > free) {
      missing_bytes = taken_bytes == 0 ? needed : 0;
      break;
    }
    taken_bytes += needed;
    missing_bytes = 0;
  }
  range.entries.resize(fit);
}

/// The disk may have filled since the entries were appended. The next turn measures again, and continues.
log_index replica_store::state::apply_limit() {
  const auto& found = measured();
  const bool has_space =
      found.disk_free_bytes >= apply_bytes && above(found.map_bytes, found.map_used_bytes) >= last_bytes;
  const auto entries = has_space ? 1 + (found.disk_free_bytes - apply_bytes) / bytes_of_entry : 0;
  return log_index{core->sole_voter() ? UINT64_MAX : value(applied.index) + entries};
}

} // namespace signet::storage
