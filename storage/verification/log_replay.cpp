#include "storage/verification/log_replay.hpp"

#include "messages/entries/entry_kinds.hpp"
#include "storage/snapshot/earlier_rows.hpp"

namespace signet::storage {
namespace {

constexpr std::uint64_t entries_per_commit = 4096;
constexpr std::size_t bytes_per_commit = 32 << 20;

} // namespace

log_replay::log_replay(environment& into, redaction_audit::listener on_doubt)
    : into_{into}, txn_{std::make_unique<write_txn>(into.write())}, audit_{apply_, std::move(on_doubt)} {}

bool log_replay::load(log_index base_snapshot, bytes_view rows, const record_visitor& visit) {
  loaded_.index = base_snapshot;
  const bool good = load_rows(*txn_, loaded_, rows, [&](log_index index, const log_record& record) {
    if (record.type == 1)
      audit_.expect(*txn_, index, record.payload, base_snapshot);
    if (visit)
      visit(index, record);
  });
  written(rows.size());
  return good;
}

bool log_replay::begin(const snapshot_mark& mark) {
  put_snapshot_mark(*txn_, mark);
  return loaded_ == mark;
}

void log_replay::take(log_index index, const log_record& record) {
  txn_->forget_rows();
  put<table::log>(*txn_, {index}, record);
  if (record.type == 1)
    audit_.applied(*txn_, record.payload, apply_.apply(*txn_, index, record.payload));
  else
    apply_.pass(*txn_, index);
  const bool rewrites =
      record.type == 1 && entry_kind_number(record.payload) == static_cast<std::uint16_t>(entry_kind::forgetting);
  written(rewrites ? bytes_per_commit / 64 : record.payload.size());
}

bool log_replay::take_deleted_hashes(log_index cut, bytes_view hashes) {
  return import_deleted_hashes(*txn_, cut, hashes);
}

void log_replay::written(std::size_t size_bytes) {
  bytes_written_ += size_bytes;
  if (++entries_ % entries_per_commit == 0 || bytes_written_ >= bytes_per_commit) {
    txn_->commit();
    txn_.reset();
    txn_ = std::make_unique<write_txn>(into_.write());
    into_.destroy_ended_keys(*txn_);
    bytes_written_ = 0;
  }
}

void log_replay::finish() {
  audit_.finish(*txn_);
  txn_->commit();
  txn_.reset();
  while (into_.has_ended_keys(true)) {
    auto txn = into_.write();
    into_.destroy_ended_keys(txn);
    txn.commit();
  }
}

} // namespace signet::storage
