#pragma once
// How tests judge the chain of a log. The product has `signet verify`, which checks much more.

#include "storage/log/event_log.hpp"

namespace signet::storage::event_log {

/// What a walk over the chain found.
struct walk {
  head last;                   ///< the last sound record
  std::uint64_t records = 0;   ///< sound ones
  std::optional<error> broken; ///< why it ended before the head: names the index
};
/// Walks the chain from the first record on, without throwing for what is damaged. `visit` sees
/// every sound record. The first record must have index 1 and name nothing, unless `before` says what it follows.
inline walk verify(const read_txn& txn, const head& before = {},
                   const std::function<void(const stored_record&)>& visit = {}) {
  walk out;
  out.last = before;
  try {
    scan<table::log>(txn, encode_key(log_key{next(before.index)}), [&](const log_key& key, const log_record& record) {
      const auto insist = [&](bool holds, const char* otherwise) {
        if (!holds)
          throw storage_failure(ec::corrupt, "log record " + to_string(next(out.last.index)) + " " + otherwise);
      };
      insist(key.index == next(out.last.index), "is missing");
      insist(record.previous == out.last.hash, "does not name the hash of the record before it");
      insist(record.term >= out.last.term, "has a smaller term than the record before it");
      const stored_record sound{key.index, record, record_hash(key.index, record)};
      if (visit)
        visit(sound);
      out.last = {key.index, record.term, sound.hash};
      ++out.records;
      return true;
    });
  } catch (const storage_failure& failure) {
    out.broken = error{failure.code(), "behind log record " + to_string(out.last.index) + ": " + failure.why().context};
  }
  return out;
}

} // namespace signet::storage::event_log
