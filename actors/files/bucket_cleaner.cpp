#include "actors/files/bucket_cleaner.hpp"

#include "storage/file_bucket/audit.hpp"
#include "storage/file_bucket/placement.hpp"

#include <spdlog/spdlog.h>

namespace signet {
namespace {

constexpr std::size_t garbage_queued_max = 100'000, deleted_at_once = 100, damaged_at_once = 1'000;
constexpr std::size_t deletion_failures_max = 3; // in a row
constexpr std::uint64_t deletion_backoff_ms_min = 500, deletion_backoff_ms_max = 60'000, audit_retry_ms = 10'000;

} // namespace

void bucket_cleaner::add_garbage(const storage::file_object& object) {
  if (garbage_.size() < garbage_queued_max)
    garbage_.emplace(object.key.begun, object);
}

void bucket_cleaner::step() {
  if (location_ != link_.setting().location) {
    location_ = link_.setting().location;
    deletion_problem_ = audit_problem_ = "";
  }
  if (!link_.leads() || !link_.is_ready()) {
    garbage_.clear();
    if (!is_auditing_ && !link_.leads())
      deletion_problem_ = audit_problem_ = "";
    return;
  }
  if (!is_deleting_ && !garbage_.empty() && delete_at_ <= now())
    delete_garbage();
  if (!is_auditing_ && (audit_at_ <= now() || audited_claim_ != link_.setting().claimed ||
                        (audit_kept_older_ && !storage::keeps_older_epochs(ports_.disk.read(), ports_.sure_time()))))
    audit();
}

void bucket_cleaner::propose_each(file_bucket_change::kind what, const std::vector<storage::file_object_key>& objects,
                                  const std::function<void()>& then) {
  if (objects.empty())
    return then();
  const auto left = std::make_shared<std::size_t>(objects.size());
  for (const auto& each : objects)
    link_.propose({.what = what, .file = each.file, .object = each.begun}, [left, then](ec) {
      if (--*left == 0)
        then();
    });
}

void bucket_cleaner::delete_garbage() {
  std::vector<storage::file_object> batch;
  auto next = garbage_.upper_bound(last_tried_);
  for (const auto txn = ports_.disk.read(); !garbage_.empty() && batch.size() < deleted_at_once;
       next = garbage_.erase(next)) {
    if (next == garbage_.end())
      next = garbage_.begin();
    if (storage::get<storage::table::file_objects>(txn, next->second.key) &&
        storage::is_due_for_deletion(txn, next->second, ports_.sure_time()))
      batch.push_back(next->second);
  }
  if (batch.empty())
    return;
  is_deleting_ = true;
  workers_.run(
      bucket_queue::chores, link_.setting().location,
      [this, batch, epoch = link_.setting().epoch](storage::s3::client& used) {
        auto bucket = used.another(used.options()); // versioning may have been enabled since the last time
        return link_.confirm(bucket, epoch, storage::head_marking::if_advanced).transform([&] {
          deletion out;
          for (std::size_t i = 0, failures = 0; i < batch.size() && failures < deletion_failures_max; ++i) {
            const auto done = storage::delete_object(bucket, batch[i]);
            out.last_tried = batch[i].key.begun;
            failures = done ? 0 : failures + 1;
            done ? out.deleted.push_back(batch[i].key) : (void)out.problem.emplace(done.error());
          }
          return out;
        });
      },
      [this](const result<deletion>& done) { take_deletion(done); });
}

void bucket_cleaner::take_deletion(const result<deletion>& done) {
  if (!done)
    link_.report_failure(done.error(), true);
  else
    last_tried_ = done->last_tried;
  const auto why = done ? done->problem : std::nullopt;
  if (why && deletion_problem_.empty())
    spdlog::warn("file_object_not_deleted reason=\"{}\"", why->context);
  deletion_problem_ = why ? why->context : "";
  deletion_backoff_ms_ =
      why ? std::clamp(2 * deletion_backoff_ms_, deletion_backoff_ms_min, deletion_backoff_ms_max) : 0;
  delete_at_ = now() + deletion_backoff_ms_;
  propose_each(file_bucket_change::kind::deleted, done.value_or(deletion{}).deleted, [this] { is_deleting_ = false; });
}

void bucket_cleaner::audit() {
  is_auditing_ = true;
  audit_began_ = now();
  audited_claim_ = link_.setting().claimed;
  const auto time = ports_.sure_time();
  audit_kept_older_ = storage::keeps_older_epochs(ports_.disk.read(), time);
  struct outcome {
    storage::bucket_audit found;
    status deleted;
  };
  workers_.run(
      bucket_queue::chores, link_.setting().location,
      [this, time, epoch = link_.setting().epoch](storage::s3::client& used) {
        auto bucket = used.another(used.options());
        return link_.confirm(bucket, epoch, storage::head_marking::never)
            .and_then([&] { return storage::audit_bucket(bucket, ports_.disk, epoch, time); })
            .transform([&](const storage::bucket_audit& found) {
              if (found.orphans.empty() && found.orphaned_uploads.empty())
                return outcome{found, {}};
              return outcome{found, link_.confirm(bucket, epoch, storage::head_marking::if_advanced).and_then([&] {
                               return storage::delete_orphans(bucket, found);
                             })};
            });
      },
      [this](const result<outcome>& done) {
        const auto whole = done.and_then([](const outcome& it) { return it.deleted; });
        audit_problem_ = whole ? "" : whole.error().context;
        audit_at_ = audit_period_ms_ == 0 ? steady_ms{UINT64_MAX} : now() + audit_period_ms_;
        std::vector<storage::file_object_key> damaged;
        for (std::size_t i = 0; done && i < std::min(done->found.damaged.size(), damaged_at_once); ++i)
          damaged.push_back(done->found.damaged[i].key);
        if (!whole || damaged.size() == damaged_at_once)
          audit_at_ = std::min(audit_at_, now() + audit_retry_ms);
        if (!whole)
          spdlog::warn("file_bucket_audit_failed reason=\"{}\"", audit_problem_);
        else if (!damaged.empty() || !done->found.orphans.empty())
          spdlog::warn("file_bucket_audited damaged={} orphans_deleted={}", done->found.damaged.size(),
                       done->found.orphans.size());
        propose_each(file_bucket_change::kind::damaged, damaged, [this] { is_auditing_ = false; });
      });
}

std::optional<std::string> bucket_cleaner::audit_since(steady_ms since) {
  if (!link_.is_ready()) {
    admin::file_bucket_status now;
    link_.describe(now);
    return link_.is_active() ? now.problem : "";
  }
  if (!is_auditing_ && audit_began_ < since)
    audit();
  return is_auditing_ ? std::nullopt : std::optional{audit_problem_};
}

} // namespace signet
