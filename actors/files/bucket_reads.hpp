#pragma once
// BUCKET READS: fetches segments of objects into memory, for readers and for the local copy. On the file service's
// thread.

#include "actors/files/file_cache.hpp"
#include "storage/views/file_bucket.hpp"

namespace signet {

class bucket_reads {
public:
  bucket_reads(file_service& service, bucket_link& link, bucket_workers& workers, const file_cache& cache);

  /// The blocks, if they are in memory. It reads ahead of a sequential reader.
  std::optional<bytes> find(const storage::file_row& file, std::uint32_t first, std::uint32_t count);
  /// Fetches the blocks, and wakes the file's readers. Returns overloaded: they are on their way; unavailable: the last
  /// attempt has failed; not_found: the file has no object.
  ec fetch(const storage::file_row& file, std::uint32_t first, std::uint32_t count);
  /// Completes the local copy. Returns ok, or overloaded: ask again later; otherwise as fetch(), or disk_full.
  ec download(const storage::file_row& file);
  bool is_downloading(const digest& id) const { return downloads_.contains(id); }
  bool is_under_way() const { return !downloads_.empty(); }
  void step();

private:
  struct failure {
    std::uint32_t segment = 0;
    steady_ms at{};
  };
  void request(const storage::file_object& object, std::uint32_t segment, std::size_t requests_max);
  void take(const storage::file_object& object, std::uint32_t segment, result<bytes> blocks);
  void take_failure(const storage::file_object& object, const error& why);
  /// False: it is finished or has failed.
  bool continue_download(const digest& id);
  std::optional<storage::file_object> object_of(const storage::file_row& file) const;
  steady_ms now() const { return service_.ports().clock.steady(); }

  file_service& service_;
  bucket_link& link_;
  bucket_workers& workers_;
  const file_cache& cache_;
  recent_blocks segments_;
  std::set<std::pair<digest, std::uint32_t>> requested_;
  std::set<digest> downloads_;
  std::map<digest, failure> failures_; // until that segment has been read
};

} // namespace signet
