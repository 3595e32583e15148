#include "storage/replica/unapplied_entries.hpp"

#include "messages/entries/entry_reader.hpp"
#include "storage/lmdb/environment.hpp"

namespace signet::storage {
namespace {

bool is_plain_traffic(const raft::entry& entry) {
  if (entry.type != raft::entry_type::command)
    return false;
  const auto kind = static_cast<entry_kind>(entry_kind_number(entry.payload).value_or(0));
  return kind == entry_kind::batch_accepted || kind == entry_kind::cursors_advanced ||
         kind == entry_kind::tree_head_signed;
}

} // namespace

void unapplied_entries::append(log_index index, item added) {
  if (items_.empty() && std::exchange(first_, index) != index)
    newest_other_ = std::max(newest_other_, log_index{value(index) - 1}); // those before it have not passed here
  if (index != end())
    throw storage_failure(ec::internal, "entry " + to_string(index) + " does not continue the log in memory");
  if (!is_plain_traffic(added.entry))
    newest_other_ = index;
  size_bytes_ += added.entry.payload.size();
  items_.push_back(std::move(added));
}

void unapplied_entries::truncate(log_index from) {
  for (; !items_.empty() && end() > from; items_.pop_back())
    size_bytes_ -= items_.back().entry.payload.size();
}

void unapplied_entries::trim(log_index applied, log_index written_end, std::size_t bytes_max) {
  for (; !items_.empty() && first_ < written_end && (first_ <= applied || size_bytes_ > bytes_max);
       first_ = next(first_)) {
    size_bytes_ -= items_.front().entry.payload.size();
    items_.pop_front();
  }
}

const unapplied_entries::item* unapplied_entries::find(log_index index) const {
  return index >= first_ && index < end() ? &items_[value(index) - value(first_)] : nullptr;
}

} // namespace signet::storage
