// When the rows in memory are committed to LMDB: see docs/decisions/0051-a-synced-tail.md.

#include "storage/replica/state.hpp"

namespace signet::storage {
namespace {

/// These bound the memory, and the time for which a commit stops the replica.
constexpr std::size_t backlog_rows_max = 8'192, backlog_bytes_max = 16U << 20;
constexpr std::uint64_t upkeep_every_ms = 1'000;

} // namespace

/// It assumes that each row changes a page of its own.
std::uint64_t replica_store::state::backlog_bytes() const {
  constexpr std::uint64_t page_bytes = 4'096;
  const auto backlog = env->backlog().value_or(commit_backlog{});
  return backlog.rows * page_bytes + 2 * backlog.size_bytes;
}

/// Another program may have filled the disk. The tail needs no new space, so the rows can wait there.
bool replica_store::state::has_space_to_commit() const {
  constexpr std::uint64_t inner_pages_bytes = 256U << 10;
  return measure().disk_free_bytes >= backlog_bytes() + inner_pages_bytes;
}

void replica_store::state::open_tail(steady_ms now, turn_result& out) {
  if (env->has_tail() || options.tail_bytes == 0 || level < options.tail_level || now < tail_due)
    return;
  if (free_above(1) > 2 * options.tail_bytes && env->open_tail(options.tail_bytes))
    ++out.commits;
  else
    tail_due = now + upkeep_every_ms;
}

/// A crash before their commit: the keys are still listed, and are overwritten again.
bool replica_store::state::must_destroy_keys(steady_ms now) {
  if (now < keys_looked_at + upkeep_every_ms)
    return false;
  keys_looked_at = now;
  return env->has_ended_keys(true) && !disk_low(true);
}

void replica_store::state::commit_if_due(steady_ms now, turn_result& out) {
  const auto backlog = env->backlog();
  commit_due = backlog ? commit_due.value_or(now + options.commit_every_ms) : std::optional<steady_ms>{};
  if (backlog) {
    // Close to the reserve, every turn commits, so that the free space is known exactly.
    const bool is_large = backlog->rows >= backlog_rows_max || backlog->size_bytes >= backlog_bytes_max ||
                          backlog_bytes() >= free_above(1);
    if (now < *commit_due && !is_large)
      return;
    commit_due = now + options.commit_every_ms;
    if (!has_space_to_commit())
      return;
  }
  const bool destroys_keys = must_destroy_keys(now);
  if (!backlog && !destroys_keys)
    return;
  hand_out_early();
  SIGNET_FAILPOINT("before_periodic_commit");
  auto to = env->write();
  if (destroys_keys)
    env->destroy_ended_keys(to);
  to.commit();
  SIGNET_FAILPOINT("after_periodic_commit");
  commit_due.reset();
  ++out.commits;
}

void replica_store::close() {
  if (state_->has_space_to_commit())
    state_->env->close_tail();
}

} // namespace signet::storage
