#pragma once
// BUCKET UPLOADS: copies whole local files into the bucket. Each attempt is recorded in the log before it starts, and
// writes an object of its own. On the file service's thread.

#include "actors/files/bucket_witnesses.hpp"
#include "storage/views/file_bucket.hpp"

namespace signet {

class bucket_uploads {
public:
  bucket_uploads(file_service& service, bucket_link& link, bucket_workers& workers, storage::file_store files)
      : service_{service}, link_{link}, workers_{workers}, files_{std::move(files)}, witnesses_{service, link,
                                                                                                workers} {}

  /// Starts an upload if there is capacity; call it until the file is safe in the bucket. Those that only move old
  /// files leave capacity for clients.
  void request(const storage::file_row& file, bool is_for_client);
  void step();
  void hear(const std::string& node, const file_frame& frame) { witnesses_.hear(node, frame); }
  bool is_under_way() const { return !uploads_.empty(); }

private:
  struct upload {
    storage::file_row file;
    std::string location;
    storage::file_object object{};
    std::optional<steady_ms> record_at{}; ///< the object is written, and the log must still be told
  };
  void write(upload& what, const digest& secret);
  void confirm(upload& what);
  void delete_object(const upload& what);
  void take_failure(const upload& what, const error& why);
  void record(upload& what);
  void finish(digest id, bool has_succeeded);
  steady_ms now() const { return service_.ports().clock.steady(); }

  file_service& service_;
  bucket_link& link_;
  bucket_workers& workers_;
  const storage::file_store files_; // each upload reads through a copy of it
  bucket_witnesses witnesses_;
  std::map<digest, upload> uploads_;
  steady_ms resume_at_{}, mark_at_{};
};

} // namespace signet
