#include "actors/files/bucket_reads.hpp"

#include "storage/file_bucket/object_format.hpp"
#include "storage/views/files.hpp"

#include <spdlog/spdlog.h>

namespace signet {
namespace {

using storage::segment_blocks;

constexpr std::size_t segment_bytes_in_memory = 24 << 20, downloads_max = 4;
/// Reading ahead leaves room for what a reader is waiting for.
constexpr std::size_t segment_requests_max = 16, segment_requests_ahead_max = 8;
constexpr std::uint32_t segments_ahead = 4;
constexpr std::uint64_t read_retry_ms = 500, read_failure_kept_ms = 30'000;

} // namespace

bucket_reads::bucket_reads(file_service& service, bucket_link& link, bucket_workers& workers, const file_cache& cache)
    : service_{service}, link_{link}, workers_{workers}, cache_{cache}, segments_{segment_bytes_in_memory} {}

std::optional<storage::file_object> bucket_reads::object_of(const storage::file_row& file) const {
  return storage::find_file_object(service_.ports().disk.read(), file);
}

std::optional<bytes> bucket_reads::find(const storage::file_row& file, std::uint32_t first, std::uint32_t count) {
  auto blocks = segments_.find(file.name, first, count);
  const auto segment = (first + count) / segment_blocks;
  const bool is_sequential =
      blocks && segment > 0 && !segments_.piece_from(file.name, (segment - 1) * segment_blocks).empty();
  if (const auto object = is_sequential ? object_of(file) : std::nullopt)
    for (auto ahead = segment; ahead <= segment + segments_ahead; ++ahead)
      if (segments_.piece_from(file.name, ahead * segment_blocks).empty())
        request(*object, ahead, segment_requests_ahead_max);
  return blocks;
}

ec bucket_reads::fetch(const storage::file_row& file, std::uint32_t first, std::uint32_t count) {
  const auto object = object_of(file);
  if (!object)
    return ec::not_found;
  for (auto segment = first / segment_blocks; segment <= (first + count - 1) / segment_blocks; ++segment)
    if (segments_.piece_from(file.name, segment * segment_blocks).empty())
      request(*object, segment, segment_requests_max);
  return failures_.contains(object->key.file) ? ec::unavailable : ec::overloaded;
}

void bucket_reads::request(const storage::file_object& object, std::uint32_t segment, std::size_t requests_max) {
  const auto failed = failures_.find(object.key.file);
  if (segment >= storage::segments_of(object) || requested_.size() >= requests_max ||
      (failed != failures_.end() && now() < failed->second.at + read_retry_ms) ||
      !requested_.emplace(object.key.file, segment).second)
    return;
  workers_.run(
      bucket_queue::reads, storage::read_file_bucket(service_.ports().disk.read()).location,
      [object, segment](storage::s3::client& bucket) { return storage::read_segments(bucket, object, segment, 1); },
      [this, object, segment](result<bytes> blocks) { take(object, segment, std::move(blocks)); });
}

void bucket_reads::take(const storage::file_object& object, std::uint32_t segment, result<bytes> blocks) {
  const auto& id = object.key.file;
  requested_.erase({id, segment});
  if (blocks) {
    if (const auto failed = failures_.find(id); failed != failures_.end() && failed->second.segment == segment)
      failures_.erase(failed);
    segments_.add(id, segment * segment_blocks, std::move(*blocks), now());
  } else {
    failures_[id] = {segment, now()};
    take_failure(object, blocks.error());
  }
  service_.wake(id);
  if (downloads_.contains(id)) {
    if (!continue_download(id))
      downloads_.erase(id);
  } else if (const auto file = storage::find_file(service_.ports().disk.read(), id); file && cache_.wants(*file)) {
    (void)service_.extend(*file, segments_);
  }
}

void bucket_reads::take_failure(const storage::file_object& object, const error& why) {
  downloads_.erase(object.key.file);
  if (!storage::is_object_damage(why))
    return link_.report_failure(why, false);
  if (object.row.is != storage::file_object_row::state::stored || !link_.reaches_bucket())
    return;
  link_.propose({.what = file_bucket_change::kind::damaged, .file = object.key.file, .object = object.key.begun},
                [id = object.key.file, why](ec code) {
                  if (code == ec::ok) // otherwise it was deleted or replaced meanwhile
                    spdlog::warn("file_object_damaged file={} reason=\"{}\"", id.hex(), why.context);
                });
}

ec bucket_reads::download(const storage::file_row& file) {
  const auto id = file.name.id();
  if (!object_of(file))
    return ec::not_found;
  if (!service_.has_room(file.name.offset_of(file.name.blocks()) - file.name.offset_of(service_.held_so_far(id))))
    return ec::disk_full;
  const bool has_failed = failures_.contains(id);
  if (!downloads_.contains(id) && downloads_.size() >= downloads_max)
    return has_failed ? ec::unavailable : ec::overloaded;
  if (downloads_.insert(id).second && !continue_download(id))
    downloads_.erase(id);
  return has_failed ? ec::unavailable : ec::ok;
}

bool bucket_reads::continue_download(const digest& id) {
  const auto file = storage::find_file(service_.ports().disk.read(), id);
  const auto object = file ? object_of(*file) : std::nullopt;
  const auto held = object ? service_.extend(*file, segments_) : fail(ec::not_found);
  if (!held || *held == file->name.blocks())
    return false;
  for (auto ahead = *held / segment_blocks; ahead < *held / segment_blocks + segments_ahead; ++ahead)
    if (segments_.piece_from(file->name, ahead * segment_blocks).empty())
      request(*object, ahead, segment_requests_ahead_max);
  return true;
}

void bucket_reads::step() {
  segments_.expire(now());
  std::erase_if(failures_, [&](const auto& each) { return each.second.at + read_failure_kept_ms < now(); });
  for (const auto& id : std::set{downloads_})
    if (!continue_download(id))
      downloads_.erase(id);
}

} // namespace signet
