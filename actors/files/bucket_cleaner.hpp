#pragma once
// BUCKET CLEANER: deletes the objects that the log calls garbage, and audits the bucket against the log. On the file
// service's thread.

#include "actors/files/bucket_link.hpp"
#include "storage/views/file_bucket.hpp"

namespace signet {

class bucket_cleaner {
public:
  /// `audit_period_ms` 0: only after a start or a takeover, when older epochs are no longer kept, and on request.
  bucket_cleaner(const file_service_ports& ports, bucket_link& link, bucket_workers& workers,
                 std::uint64_t audit_period_ms)
      : ports_{ports}, link_{link}, workers_{workers}, audit_period_ms_{audit_period_ms} {}

  /// On the leader.
  void add_garbage(const storage::file_object& object);
  void step();
  bool is_under_way() const { return is_deleting_ || is_auditing_; }
  /// Why the last deletion or audit has failed.
  std::string problem() const { return deletion_problem_.empty() ? audit_problem_ : deletion_problem_; }

  /// Starts an audit unless one has begun since then. Returns nothing while it runs, and else why the objects could not
  /// be checked, or an empty text.
  std::optional<std::string> audit_since(steady_ms since);

private:
  struct deletion {
    std::vector<storage::file_object_key> deleted{};
    std::optional<error> problem{};
    log_index last_tried{};
  };
  void delete_garbage();
  void take_deletion(const result<deletion>& done);
  void audit();
  /// Calls `then` once all are answered.
  void propose_each(file_bucket_change::kind what, const std::vector<storage::file_object_key>& objects,
                    const std::function<void()>& then);
  steady_ms now() const { return ports_.clock.steady(); }

  const file_service_ports& ports_;
  bucket_link& link_;
  bucket_workers& workers_;
  const std::uint64_t audit_period_ms_;
  std::map<log_index, storage::file_object> garbage_;
  std::string deletion_problem_, audit_problem_, location_;
  std::uint64_t deletion_backoff_ms_ = 0;
  steady_ms delete_at_{}, audit_at_{}, audit_began_{};
  log_index audited_claim_{};
  log_index last_tried_{}; // the next batch starts after it, so that locked objects do not hold up the others
  bool is_deleting_ = false, is_auditing_ = false, audit_kept_older_ = false;
};

} // namespace signet
