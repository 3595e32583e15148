#include "actors/files/bucket_link.hpp"

#include "storage/backup/bucket_claim.hpp"
#include "storage/file_bucket/access_note.hpp"
#include "storage/file_bucket/placement.hpp"
#include "storage/retention/restores.hpp"
#include "storage/views/level.hpp"

#include <spdlog/spdlog.h>

namespace signet {
namespace {

constexpr std::uint64_t probe_period_ms = 30'000, probe_retry_ms = 1'000, fenced_probe_ms = 2'000;

std::string_view cause_of(const error& why) {
  return why.code == ec::not_authorized ? "not_owner" : why.code == ec::configuration ? "refused" : "unreachable";
}

status save_access(const std::filesystem::path& data, const storage::s3::variables& from, std::string_view bucket) {
  return storage::s3::read_access(from, bucket).and_then([&](const storage::s3::access& how) {
    return storage::write_access_note(data, how);
  });
}

} // namespace

bucket_link::bucket_link(const file_service_ports& ports, bucket_workers& workers, std::filesystem::path data,
                         const std::string& configured)
    : ports_{ports}, workers_{workers}, data_{std::move(data)},
      configured_{configured.empty() ? "" : storage::s3::parse_location(configured).value().url_of()} {}

void bucket_link::step() {
  {
    const auto txn = ports_.disk.read();
    const auto before = std::exchange(setting_, storage::read_file_bucket(txn));
    if (before.location != setting_.location) {
      has_object_lock_.reset();
      problem_.reset();
    }
    is_active_ = setting_.is_in_use || txn.count(storage::table::file_objects::ref) > 0;
    if (std::exchange(is_claimed_, is_active_ && storage::is_claimed(txn, setting_)) != is_claimed_ ||
        before != setting_)
      probe_at_ = {};
    awaits_setting_ =
        !configured_.empty() && value(setting_.changed) == 0 && storage::find_level(txn) >= storage::level_served_min;
  }
  if (awaits_setting_)
    change_setting({.what = file_bucket_change::kind::configured, .location = configured_});
  if (is_active_ && !is_probing_ && std::max(probe_at_, distrusted_until_) <= now() &&
      !storage::is_on_hold(ports_.disk.read()))
    probe();
}

void bucket_link::change_setting(const file_bucket_change& what) {
  if (now() < change_at_)
    return;
  change_at_ = now() + probe_retry_ms;
  propose(what, [this](ec code) {
    change_at_ = code == ec::ok ? steady_ms{} : change_at_;
    step();
  });
}

void bucket_link::propose(const file_bucket_change& what, std::function<void(ec)> then) const {
  ports_.propose(file_bucket_entry(what), what.what != file_bucket_change::kind::begun, std::move(then));
}

result<std::uint64_t> bucket_link::find_epoch(storage::s3::client& bucket,
                                              const storage::ownership_request& asked) const {
  return storage::claimant_of(ports_.disk, data_)
      .transform_error([](const error& why) {
        return error{ec::not_authorized, why.context};
      })
      .and_then([&](const storage::s3::claimant& who) { return storage::confirm_ownership(bucket, who, asked); });
}

status bucket_link::confirm(storage::s3::client& bucket, std::uint64_t epoch, storage::head_marking marking) const {
  return find_epoch(bucket, {epoch, false, marking}).and_then([&](std::uint64_t found) {
    return found == epoch ? status{} : fail(ec::not_authorized, bucket.where().url_of() + " has been taken over");
  });
}

void bucket_link::probe() {
  using enum storage::head_marking;
  // The first probe marks nothing, so that a copy of the data directories does not at once fence the original. Only the
  // leader acquires the prefix, so that nodes with different endpoints do not acquire one each.
  const storage::ownership_request asked{setting_.epoch, leads_,
                                         must_write_ || (leads_ && was_usable_) ? always : never};
  is_probing_ = true;
  probe_at_ = now() + probe_period_ms;
  workers_.run(
      bucket_queue::probes, setting_.location,
      [this, asked, is_first = !has_object_lock_](storage::s3::client& bucket) {
        if (const auto saved = is_first ? save_access(data_, workers_.access(), bucket.where().bucket) : status{};
            !saved)
          spdlog::warn("file_bucket_note_failed reason=\"{}\"", render(saved.error()));
        return find_epoch(bucket, asked).transform([&](std::uint64_t epoch) {
          const auto is_locked = [&](bool is_versioned) { return is_versioned ? bucket.has_object_lock() : false; };
          const auto locked = is_first ? bucket.is_versioned().and_then(is_locked) : fail(ec::not_found);
          if (is_first && !locked)
            spdlog::warn("file_bucket_versioning_unknown reason=\"{}\" next=\"erased files may stay in the bucket\"",
                         locked.error().context);
          return probe_result{epoch, locked ? std::optional{*locked} : std::nullopt};
        });
      },
      [this, location = setting_.location](const result<probe_result>& found) {
        is_probing_ = false;
        if (location == setting_.location && distrusted_until_ <= now())
          take_probe(found);
      });
}

void bucket_link::take_probe(const result<probe_result>& found) {
  set_problem(found ? std::nullopt : std::optional{found.error()});
  was_usable_ = found.has_value();
  if (!found || found->epoch != setting_.epoch || !is_claimed_)
    probe_at_ = std::min(probe_at_, now() + (is_fenced() ? fenced_probe_ms : probe_retry_ms));
  if (!found)
    return;
  must_write_ = false;
  if (found->has_object_lock && has_object_lock_.emplace(*found->has_object_lock))
    spdlog::warn("file_bucket_object_lock location={} next=\"retention and erasure cannot delete locked files; use a "
                 "bucket without Object Lock\"",
                 setting_.location);
  if (found->epoch > setting_.epoch)
    change_setting({.what = file_bucket_change::kind::claimed, .setting = setting_.changed, .epoch = found->epoch});
}

void bucket_link::set_problem(std::optional<error> to) {
  if (to && (!problem_ || problem_->code != to->code))
    spdlog::warn("file_bucket_unusable cause={} reason=\"{}\"", cause_of(*to), to->context);
  else if (!to && problem_)
    spdlog::info("file_bucket_usable location={}", setting_.location);
  problem_ = std::move(to);
}

void bucket_link::report_failure(const error& why, bool was_write) {
  must_write_ = must_write_ || was_write;
  if (!problem_)
    set_problem(why);
  probe_at_ = std::min(probe_at_, now() + probe_retry_ms);
}

void bucket_link::report_other_bucket(const error& why) {
  distrusted_until_ = now() + probe_period_ms;
  set_problem(why);
}

status bucket_link::admit_upload() {
  step();
  if (awaits_setting_ || (setting_.is_in_use && !is_ready()))
    return fail(ec::overloaded,
                is_fenced()
                    ? "cannot store files, because the cluster does not own its prefix in the bucket (signet status "
                      "says what to do)"
                    : "cannot store files now, because the node cannot use its bucket (signet status shows the cause)");
  return {};
}

void bucket_link::describe(admin::file_bucket_status& out) const {
  out.location = setting_.location;
  out.mode = setting_.is_in_use ? "bucket" : "local";
  out.object_lock = has_object_lock_.value_or(false);
  if (is_ready())
    return;
  const auto why = problem_.value_or(error{ec::not_authorized, "this cluster has not claimed the prefix yet"});
  out.cause = cause_of(why);
  out.problem = why.context;
}

std::optional<std::string> bucket_link::ignored_location() const {
  const bool is_followed = value(setting_.changed) == 0 || (setting_.is_in_use && setting_.location == configured_);
  return configured_.empty() || is_followed ? std::nullopt : std::optional{configured_};
}

} // namespace signet
