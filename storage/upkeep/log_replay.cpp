#include "storage/upkeep/log_replay.hpp"

namespace signet::storage {
namespace {

constexpr std::uint64_t entries_per_commit = 4096;
constexpr std::size_t bytes_per_commit = 32 << 20;

} // namespace

log_replay::log_replay(environment& into) : into_{into}, txn_{std::make_unique<write_txn>(into.write())} {}

void log_replay::take(log_index index, const log_record& record) {
  put<table::log>(*txn_, {index}, record);
  if (record.type == 1)
    apply_.apply(*txn_, index, record.payload);
  else
    apply_.pass(*txn_, index);
  bytes_written_ += record.payload.size();
  if (++entries_ % entries_per_commit == 0 || bytes_written_ >= bytes_per_commit) {
    finish();
    txn_ = std::make_unique<write_txn>(into_.write());
    bytes_written_ = 0;
  }
}

void log_replay::finish() {
  txn_->commit();
  txn_.reset();
}

} // namespace signet::storage
