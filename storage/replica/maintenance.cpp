// Work that takes long and that nobody waits for: a slice in a turn, and a rest behind each.
#include "storage/replica/state.hpp"
#include "storage/snapshot/digest.hpp"
#include "storage/snapshot/earlier_rows.hpp"
#include "storage/views/pruned.hpp"

namespace signet::storage {

void replica_store::state::follow_snapshot(const read_txn& from) {
  const auto standing = read_snapshot_mark(from);
  if (std::exchange(begins.standing, standing) != standing)
    cleanup.emplace(standing.index);
  const auto round = read_pruning(from);
  const auto cut = round.waits() ? round.cut : log_index{};
  if (std::exchange(begins.cut, cut) == cut)
    return;
  digesting.reset();
  if (value(cut) != 0)
    digesting = digest_in_progress{{cut}};
  if (SIGNET_BUG("DELETE_EARLY"))
    cleanup.emplace(round.cut);
}

void replica_store::state::do_maintenance(steady_ms now) {
  constexpr std::uint64_t rest_ms = 5, held_up_ms = 250;
  constexpr std::size_t bytes_of_a_deletion = 256;
  if (!maintenance_due)
    maintenance_due = now + rest_ms;
  if (!has_maintenance() || now < *maintenance_due)
    return;
  bool moved = continue_digest();
  if (cleanup && !disk_low(true)) { // a compaction would only copy what is about to go
    moved = must_commit = true;
    if (!cleanup->step(writing(), options.maintenance_bytes / bytes_of_a_deletion))
      cleanup.reset();
  } else {
    moved = compact_on() || moved;
  }
  maintenance_due = moved ? std::nullopt : std::optional{now + held_up_ms};
}

bool replica_store::state::continue_digest() {
  if (!digesting || (digesting->done && env->is_snapshot_held()))
    return false;
  if (digesting->done) {
    SIGNET_FAILPOINT("cut_surveyed");
    begins.digested = std::exchange(digesting, std::nullopt)->so_far;
    return true;
  }
  auto read = read_chunk(env->read(), begins.cut, digesting->next, options.maintenance_bytes);
  if (!add_to_digest(digesting->so_far, read.rows))
    stop(ec::corrupt, "a row does not match the format of its table; run: signet verify DATA");
  digesting->done = read.next.empty();
  digesting->next = std::move(read.next);
  return true;
}

bool replica_store::state::compact_on() {
  constexpr std::uint64_t left_free_bytes = 16U << 20;
  if (!compacted.runs)
    return false;
  bool whole = false;
  try {
    if (measured().disk_free_bytes < std::max(left_free_bytes, options.reserve_bytes / 4))
      stop(ec::disk_full, "the disk has no free space for a second copy of the store");
    auto how = environment_options_of(options);
    // Stored data: a store of 0.1.0 keeps format 2, which has no row keys, until its feature level rises.
    how.with_row_keys = level > level_first;
    whole = (rewriting ? *rewriting : rewriting.emplace(*env, how)).step(8 * options.maintenance_bytes);
    compacted = {true, rewriting->rows_done(), rewriting->rows()};
  } catch (const storage_failure& why) {
    if (why.code() == ec::corrupt)
      throw;
    compacted = {.outcome = std::unexpected(why.why())};
  }
  if (whole && rewriting->swap())
    compacted.runs = false;
  if (!compacted.runs)
    rewriting.reset();
  return true;
}

} // namespace signet::storage
