#pragma once
// BUCKET LINK: whether this node can use the bucket for files now, and if not, why. It probes the bucket, and records
// the configured location and the ownership of the prefix in the log. On the file service's thread.

#include "actors/files/bucket_workers.hpp"
#include "actors/files/service.hpp"
#include "messages/admin/service_status.hpp"
#include "messages/entries/file_bucket_change.hpp"
#include "storage/file_bucket/prefix_owner.hpp"

namespace signet {

class bucket_link {
public:
  /// `configured`: files.location.
  bucket_link(const file_service_ports& ports, bucket_workers& workers, std::filesystem::path data,
              const std::string& configured);

  void step();
  void set_leading(bool leads) { leads_ = leads; }
  bool leads() const { return leads_; }

  /// As of the last step().
  const storage::file_bucket_row& setting() const { return setting_; }
  /// Whether files belong in the bucket, or objects are left there.
  bool is_active() const { return is_active_; }
  /// Whether objects can be written and deleted, as far as this node knows.
  bool is_ready() const { return is_active_ && is_claimed_ && !problem_; }
  bool is_fenced() const { return problem_ && problem_->code == ec::not_authorized; }
  /// False while this node may be talking to the wrong server.
  bool reaches_bucket() const { return !problem_ || is_fenced(); }
  /// overloaded: files belong in the bucket, and cannot be stored there now.
  status admit_upload();

  /// A request has failed. Uploads are refused until a probe succeeds.
  void report_failure(const error& why, bool was_write);
  /// No probe can detect this problem, so uploads are refused for a fixed time.
  void report_other_bucket(const error& why);
  void propose(const file_bucket_change& what, std::function<void(ec)> then) const;
  /// On a worker: fails unless this cluster owns the prefix in this epoch.
  status confirm(storage::s3::client& bucket, std::uint64_t epoch, storage::head_marking marking) const;

  void describe(admin::file_bucket_status& out) const;
  /// files.location, if the log says otherwise.
  std::optional<std::string> ignored_location() const;

private:
  struct probe_result {
    std::uint64_t epoch = 0;
    std::optional<bool> has_object_lock{};
  };
  result<std::uint64_t> find_epoch(storage::s3::client& bucket, const storage::ownership_request& asked) const;
  void probe();
  void take_probe(const result<probe_result>& found);
  void change_setting(const file_bucket_change& what);
  void set_problem(std::optional<error> to);
  steady_ms now() const { return ports_.clock.steady(); }

  const file_service_ports& ports_;
  bucket_workers& workers_;
  const std::filesystem::path data_;
  const std::string configured_;
  storage::file_bucket_row setting_;
  std::optional<error> problem_;
  std::optional<bool> has_object_lock_;
  steady_ms probe_at_{}, change_at_{}, distrusted_until_{};
  bool leads_ = false, is_active_ = false, is_claimed_ = false, awaits_setting_ = false;
  bool is_probing_ = false, was_usable_ = false, must_write_ = false;
};

} // namespace signet
