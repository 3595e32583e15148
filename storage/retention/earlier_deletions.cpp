#include "storage/retention/earlier_deletions.hpp"

#include "storage/retention/redaction_plan.hpp"
#include "storage/views/attachments.hpp"
#include "storage/views/quota.hpp"
#include "storage/views/runs.hpp"

namespace signet::storage {
namespace {

using sizes_by_leaf = std::map<std::uint16_t, std::uint64_t>;

/// The size of a deleted file is no longer known, so the first deleted message takes all bytes that the remaining
/// messages do not explain.
sizes_by_leaf find_deleted(const applying& at, const permalink& reader, const inbox_run& run) {
  const auto record = read_past(at.txn, run.index);
  const auto batch = batch_of(record.entry);
  if (!batch || !record.entry.left)
    return {};
  sizes_by_leaf out;
  std::set<std::uint16_t> leaves;
  for (std::size_t i = 0; i < run.leaves.size(); ++i)
    leaves.insert(run.leaves.at(i));
  std::uint64_t remaining_bytes = 0;
  each_header(*batch, [&](std::uint16_t leaf, const message_header& header) {
    if (header.recipient != reader || !leaves.contains(leaf))
      return;
    // A node that catches up may already hold the result of a later deletion.
    if (const auto gone = record.entry.left->leaves.find(leaf);
        gone != record.entry.left->leaves.end() && gone->second < at.index)
      out[leaf] = 0;
    else
      remaining_bytes +=
          batch->size_of(leaf) + (header.file.is_zero() ? 0 : carried_file_bytes(at.txn, run.index, leaf));
  });
  if (!out.empty())
    out.begin()->second = run.size_bytes - std::min<std::uint64_t>(remaining_bytes, run.size_bytes);
  return out;
}

} // namespace

void release_earlier_deletions(applying& at) {
  std::vector<std::pair<permalink, inbox_position>> readers;
  scan<table::people>(at.txn, encode_key(id_key<permalink>{}),
                      [&](const id_key<permalink>& key, const person_row& person) {
                        if (person.waiting_bytes > 0)
                          readers.emplace_back(key.id, next(person.read));
                        return true;
                      });
  for (const auto& [reader, first_unread] : readers) {
    std::vector<std::pair<log_index, sizes_by_leaf>> deleted;
    scan_inbox(at.txn, reader, first_unread, [&, &reader = reader](const inbox_run& run) {
      if (auto sizes = find_deleted(at, reader, run); !sizes.empty())
        deleted.emplace_back(run.index, std::move(sizes));
      return true;
    });
    for (const auto& [index, sizes] : deleted)
      count_deleted(at.txn, reader, index, sizes);
  }
}

} // namespace signet::storage
