#pragma once
// FILE BUCKET: everything that the file service does with a bucket (decision 0037). It scans the log's files and
// objects, and on the leader hands misplaced ones to its components. It depends on no events, so it is correct after
// any crash or election. Runs on the file service's thread.

#include "actors/files/bucket_cleaner.hpp"
#include "actors/files/bucket_reads.hpp"
#include "actors/files/bucket_release.hpp"
#include "actors/files/bucket_uploads.hpp"

namespace signet {

struct node_settings;

class file_bucket {
public:
  /// `deliver`: see bucket_workers.
  file_bucket(const node_settings& settings, const storage::file_store& files, file_service& service, file_scrub& scrub,
              std::function<void(bucket_workers::continuation)> deliver);
  /// The workers use the other parts, so they stop first.
  ~file_bucket() { workers_.reset(); }

  void step();
  bool is_under_way() const;
  /// Nothing: no file is in a bucket, or belongs there.
  std::optional<admin::file_bucket_status> describe();

private:
  std::unique_ptr<bucket_workers> workers_;

public:
  bucket_link link;
  file_cache cache;
  bucket_uploads uploads;
  bucket_reads reads;
  bucket_cleaner cleaner;
  bucket_release release;

private:
  struct pass {
    log_index setting{};
    std::optional<digest> file{};
    std::optional<storage::file_object_key> object{};
    bool has_seen_files = false;
    std::uint64_t rows = 0, stored = 0, to_move = 0, garbage = 0;
  };
  void continue_pass();
  /// Both return whether they have reached the end of their table.
  bool look_at_files(const storage::read_txn& txn);
  bool look_at_objects(const storage::read_txn& txn);
  void move_into_bucket();
  /// False: nothing more can be done for this file now.
  bool continue_move(const digest& id);

  file_service& service_;
  const storage::file_store& files_;
  std::optional<pass> pass_;
  pass found_;
  steady_ms pass_at_{};
  std::set<digest> to_move_, moving_;
};

} // namespace signet
