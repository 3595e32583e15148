#include "storage/lmdb/overlay.hpp"

#include <algorithm>
#include <cstring>
#include <utility>

namespace signet::storage::lmdb {

std::optional<overlay::change> overlay::entry::at(std::uint64_t version) const {
  const auto* found = newest;
  while (found != nullptr && found->version > version)
    found = found->older;
  return found != nullptr ? std::optional{change{where, key, found->value}} : std::nullopt;
}

template <class Iterator>
std::optional<overlay::change> overlay::first_effective(Iterator from, Iterator end, std::uint64_t version) {
  for (; from != end; ++from)
    if (const auto found = from->second->at(version); found && (found->value || from->second->is_stored))
      return found;
  return std::nullopt;
}

std::optional<overlay::change> overlay::find(table_ref where, bytes_view key, std::uint64_t version) const {
  const auto& table = *tables_[where.slot];
  const std::scoped_lock hold{table.guard};
  const auto found = table.entries.find(as_text(key));
  return found != table.entries.end() ? found->second->at(version) : std::nullopt;
}

std::optional<overlay::change> overlay::first_from(table_ref where, bytes_view key, std::uint64_t version) const {
  const auto& table = *tables_[where.slot];
  const std::scoped_lock hold{table.guard};
  return first_effective(table.entries.lower_bound(as_text(key)), table.entries.end(), version);
}

std::optional<overlay::change> overlay::first_after(table_ref where, bytes_view key, std::uint64_t version) const {
  const auto& table = *tables_[where.slot];
  const std::scoped_lock hold{table.guard};
  return first_effective(table.entries.upper_bound(as_text(key)), table.entries.end(), version);
}

std::optional<overlay::change> overlay::last_before(table_ref where, bytes_view limit, std::uint64_t version) const {
  const auto& table = *tables_[where.slot];
  const std::scoped_lock hold{table.guard};
  const auto end = limit.empty() ? table.entries.end() : table.entries.lower_bound(as_text(limit));
  return first_effective(std::make_reverse_iterator(end), table.entries.rend(), version);
}

std::int64_t overlay::added_rows(table_ref where, std::uint64_t version) const {
  const auto& table = *tables_[where.slot];
  const std::scoped_lock hold{table.guard};
  const auto later = std::ranges::upper_bound(table.counts, version, {}, &row_count::version);
  return later == table.counts.begin() ? 0 : std::prev(later)->added;
}

bytes_view overlay::copy(bytes_view what) {
  // Cap'n Proto reads a record in place if it is aligned. A record ends with whole words, so its end is aligned.
  constexpr std::size_t word = 8;
  const auto padding = (word - what.size() % word) % word;
  auto* place = static_cast<std::uint8_t*>(memory_.allocate(padding + what.size() + 1, word)) + padding;
  if (!what.empty())
    std::memcpy(place, what.data(), what.size());
  size_bytes_ += what.size();
  return {place, what.size()};
}

bool overlay::set(const change& what, std::uint64_t version, const std::function<bool()>& is_stored) {
  auto& slot = tables_[what.where.slot];
  if (slot == nullptr)
    slot = make<table_changes>(&memory_);
  auto& table = *slot.load();
  const auto place = table.entries.lower_bound(as_text(what.key));
  const bool is_known = place != table.entries.end() && place->first == as_text(what.key);
  const bool existed = is_known ? place->second->exists() : is_stored();
  if (!existed && !what.value)
    return false;
  auto* row = is_known ? place->second : make<entry>(what.where, copy(what.key), existed);
  const bool is_open = row->newest != nullptr && row->newest->version == version;
  const auto* next = make<revision>(version, is_open ? row->newest->older : row->newest,
                                    what.value ? std::optional{copy(*what.value)} : std::nullopt);
  if (!is_open)
    open_.push_back(row);
  rows_ += is_known ? 0 : 1;

  const std::scoped_lock hold{table.guard};
  row->newest = next;
  if (!is_known)
    table.entries.emplace_hint(place, as_text(row->key), row);
  if (existed != what.value.has_value()) {
    if (table.counts.empty() || table.counts.back().version != version)
      table.counts.push_back({version, table.counts.empty() ? 0 : table.counts.back().added});
    table.counts.back().added += existed ? -1 : 1;
  }
  return existed;
}

void overlay::keep() {
  for (auto* row : open_) {
    if (!std::exchange(row->is_unsaved, true))
      unsaved_.push_back(row);
    if (!row->exists() && !row->is_stored)
      erased_.push_back(row);
  }
  open_.clear();
}

void overlay::undo() {
  for (auto* row : open_) {
    auto& table = *tables_[row->where.slot].load();
    const std::scoped_lock hold{table.guard};
    if (!table.counts.empty() && table.counts.back().version == row->newest->version)
      table.counts.pop_back();
    row->newest = row->newest->older;
  }
  open_.clear();
}

void overlay::drop_transient_rows() {
  for (const auto* row : erased_) {
    auto& table = *tables_[row->where.slot].load();
    const std::scoped_lock hold{table.guard};
    if (!row->exists())
      rows_ -= table.entries.erase(as_text(row->key));
  }
  erased_.clear();
}

std::vector<overlay::change> overlay::take_unsaved() {
  std::vector<change> out;
  out.reserve(unsaved_.size());
  for (auto* row : unsaved_) {
    row->is_unsaved = false;
    out.push_back({row->where, row->key, row->newest->value});
  }
  unsaved_.clear();
  return out;
}

void overlay::for_each_change(const std::function<void(const change&)>& visit) const {
  for (const auto& slot : tables_)
    if (const auto* table = slot.load())
      for (const auto& [key, row] : table->entries)
        if (row->newest != nullptr && (row->newest->value || row->is_stored))
          visit({row->where, row->key, row->newest->value});
}

} // namespace signet::storage::lmdb
