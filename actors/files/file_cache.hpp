#pragma once
// FILE CACHE: evicts the least recently used local copies of files that are safe in the bucket. Uploads in progress
// count towards the limit, but are never evicted. On the file service's thread.

#include "actors/files/bucket_link.hpp"

#include <list>

namespace signet {

class file_cache {
public:
  file_cache(file_service& service, const bucket_link& link, std::uint64_t bytes_max)
      : service_{service}, link_{link}, bytes_max_{bytes_max} {}

  /// The copy has just been used, and has this size.
  void touch(const digest& id, std::uint64_t size_bytes);
  /// A copy that was found on the disk. It is the first to be evicted.
  void discover(const storage::file_row& file, const std::filesystem::path& path);
  void forget(const digest& id);
  /// Evicts until the cache is within its limit and the disk has room for `incoming_bytes`, for some milliseconds.
  void trim(std::uint64_t incoming_bytes);

  /// Whether a download of this file should leave a copy.
  bool wants(const storage::file_row& file) const;
  /// Whether the last trim() has run out of time.
  bool is_trimming() const { return is_trimming_; }
  std::uint64_t size_bytes() const { return size_bytes_; }

  /// Says which copies are being fetched on purpose, and must stay.
  std::function<bool(const digest&)> is_pinned;

private:
  struct copy {
    digest id;
    std::uint64_t size_bytes = 0;
  };
  bool may_evict(const storage::file_row& file) const;

  file_service& service_;
  const bucket_link& link_;
  const std::uint64_t bytes_max_;
  std::list<copy> by_use_; // the least recently used one first
  std::map<digest, std::list<copy>::iterator> copies_;
  std::uint64_t size_bytes_ = 0;
  bool is_trimming_ = false;
};

} // namespace signet
