// Opens, replays and closes the tail of an environment.

#include "storage/lmdb/state.hpp"

namespace signet::storage {

bool environment::has_tail() const { return state_->tail.has_value(); }

std::optional<commit_backlog> environment::backlog() const {
  if (!state_->tail || (!state_->tail->is_used() && state_->changes->size_bytes() == 0))
    return std::nullopt;
  return commit_backlog{state_->changes->rows(), state_->changes->size_bytes()};
}

bool environment::open_tail(std::uint64_t size_bytes) {
  if (has_tail())
    throw storage_failure(ec::internal, "the tail is open already");
  auto txn = write();
  auto made = tail_file::create(state_->options.directory, size_bytes);
  if (!made && made.error().code == ec::disk_full)
    return false;
  if (!made)
    throw storage_failure(made.error().code, made.error().context);
  state_->tail = std::move(*made);
  txn.state_->commit(true);
  return true;
}

void environment::close_tail() {
  if (!has_tail())
    return;
  auto txn = write();
  txn.state_->write_through();
  txn.state_->remove_row(tail_table, as_bytes(tail_row_name));
  state_->tail.reset();
  txn.commit();
  std::error_code ignored; // nothing refers to the file now
  fs::remove(tail_file_of(state_->options.directory), ignored);
}

/// The node may commit at any moment, and then overwrites the frames. read() notices that by the commit's number, and
/// needs no frames, because the newer commit holds everything that was durable when read() was called.
void environment::replay_tail(const std::shared_ptr<state>& of, bool is_opening) {
  if (of->tables[tail_table.slot] == absent || of->options.ignores_tail)
    return;
  const std::scoped_lock hold{of->replaying};
  const auto txn = read_committed(of);
  const auto commit = mdb_txn_id(txn.state_->live());
  const auto report = [&](const error& why) {
    if (is_opening && of->last_commit() == commit)
      throw storage_failure(why.code, why.context);
  };
  if (std::exchange(of->replayed_commit, commit) != commit) {
    of->tail.reset();
    if (const auto key = txn.get(tail_table, as_bytes(tail_row_name))) {
      if (auto opened = tail_file::open(of->options.directory, *key, of->options.read_only))
        of->tail = std::move(*opened);
      else
        report(opened.error());
    }
    of->publish(of->tail ? std::make_shared<overlay>(commit) : nullptr);
  }
  if (!of->tail || SIGNET_BUG("TAIL_UNREAD"))
    return;
  const auto take = [&](const overlay::change& what) {
    const auto where = of->refs[what.where.slot];
    if (!where.name.empty() && of->tables[where.slot] != absent)
      of->changes->set({where, what.key, what.value}, of->version + 1,
                       [&] { return txn.state_->is_stored(where, what.key); });
    else if (!of->options.read_only)
      throw storage_failure(ec::wrong_format,
                            of->options.directory.string() + " was written by a newer version of signet");
  };
  while (of->tail->read_frame(take)) {
    of->changes->keep();
    of->changes->take_unsaved();
    of->publish(of->changes);
  }
  if (const auto gap = is_opening ? of->tail->find_gap() : std::nullopt)
    report(*gap);
  if (!of->options.read_only)
    of->tail->sync_last_frame();
}

} // namespace signet::storage
