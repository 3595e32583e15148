#include "actors/files/file_cache.hpp"

#include "storage/file_bucket/placement.hpp"
#include "storage/views/files.hpp"

namespace signet {
namespace {

constexpr std::uint64_t evicting_ms_max = 50;

} // namespace

/// A new owner deletes the objects of a fenced one.
bool file_cache::may_evict(const storage::file_row& file) const {
  return !link_.is_fenced() && storage::is_safe_in_bucket(service_.ports().disk.read(), file);
}

bool file_cache::wants(const storage::file_row& file) const {
  return file.name.offset_of(file.name.blocks()) <= bytes_max_ && may_evict(file);
}

void file_cache::touch(const digest& id, std::uint64_t size_bytes) {
  forget(id);
  copies_.emplace(id, by_use_.insert(by_use_.end(), {id, size_bytes}));
  size_bytes_ += size_bytes;
}

void file_cache::discover(const storage::file_row& file, const std::filesystem::path& path) {
  const auto id = file.name.id();
  if (copies_.contains(id) || !(file.stored ? may_evict(file) : link_.setting().is_in_use))
    return;
  std::error_code failed;
  const auto size_bytes = std::filesystem::file_size(path, failed);
  if (failed)
    return;
  copies_.emplace(id, by_use_.insert(by_use_.begin(), {id, size_bytes}));
  size_bytes_ += size_bytes;
}

void file_cache::forget(const digest& id) {
  if (const auto found = copies_.extract(id)) {
    size_bytes_ -= found.mapped()->size_bytes;
    by_use_.erase(found.mapped());
  }
}

void file_cache::trim(std::uint64_t incoming_bytes) {
  const auto& ports = service_.ports();
  const auto until = ports.clock.steady() + evicting_ms_max;
  is_trimming_ = false;
  for (auto next = by_use_.begin();
       next != by_use_.end() && !is_trimming_ && (size_bytes_ > bytes_max_ || !service_.has_room(incoming_bytes));) {
    const auto id = next++->id;
    const auto file = storage::find_file(ports.disk.read(), id);
    if ((file && !file->stored) || is_pinned(id))
      continue;
    if (file && may_evict(*file))
      service_.evict(id);
    forget(id); // the sweep finds it again if it stays and becomes evictable
    is_trimming_ = until < ports.clock.steady();
  }
}

} // namespace signet
