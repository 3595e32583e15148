#include "actors/admin/backup_schedule.hpp"

#include "actors/admin/live_settings.hpp"
#include "actors/admin/node_status.hpp"
#include "actors/clock/node_clock.hpp"
#include "actors/retention/restore_gate.hpp"
#include "messages/util/test_values.hpp"
#include "storage/backup/erasure_list.hpp"
#include "storage/metadata/rows.hpp"
#include "storage/s3/location.hpp"
#include "storage/views/erased.hpp"
#include "storage/views/read.hpp"

#include <spdlog/spdlog.h>

namespace signet {

void backup_schedule::poll(const running_node& at) {
  const auto now = at.clock.steady();
  take_results(at.settings.backup, now);
  if (!query_replica(at).leads_surely) {
    for (auto* each : {&backup_, &verification_, &record_, &record_check_})
      each->reset();
    log_.reset();
    newest_.clear();
    watched_ = {};
    return;
  }
  watch_for_changes(at);
  // A full disk makes a node unready, but must not stop the log from reaching the location.
  if (!at.restored.is_closed())
    log_.poll(at);
  if (!check_ready(at))
    return;
  if (record_.is_due(now) && (is_record_outdated_ || now >= full_record_at_ || record_.problem()))
    start_record(at);
  if (record_check_.is_due(now) && !record_.is_running() && !record_url_.empty() &&
      !storage::s3::is_location(record_url_))
    record_check_.start({"backup", record_url_, "--data=" + at.settings.data.string(), "--record-only=exists"},
                        at.settings, now);
  // A backup could delete the one that is being verified.
  if (backup_.is_running() || verification_.is_running())
    return;
  if (at.settings.backup.verify && !newest_.empty() && newest_ != verified_ && verification_.is_due(now))
    verification_.start({"backups", newest_, "--verify"}, at.settings, now);
  else if (backup_.is_due(now))
    start_backup(at);
}

void backup_schedule::watch_for_changes(const running_node& at) {
  const auto applied = storage::read_applied(at.store.read()).index;
  std::error_code ignored;
  const auto config_time = std::filesystem::last_write_time(at.live.file(), ignored);
  if (watched_ == log_index{})
    full_record_at_ = {};
  is_record_outdated_ = is_record_outdated_ || watched_ == log_index{} || config_time != config_time_ ||
                        storage::has_erasure(at.store, watched_, applied);
  if (const auto mark = storage::revocation_mark(at.store.read()); std::exchange(revocations_, mark) != mark)
    is_record_outdated_ = true;
  watched_ = applied;
  config_time_ = config_time;
  if (const auto secret_time = std::filesystem::last_write_time(at.settings.backup.passphrase_file, ignored);
      !backup_.is_running() && std::exchange(secret_time_, secret_time) != secret_time) {
    is_record_outdated_ = true;
    backup_.schedule(at.clock.steady(), 0);
  }
  // A restore needs the nodes of its backup, so other nodes make a backup due.
  if (const auto now = storage::find_members(at.store.read());
      now && !backup_.is_running() && std::exchange(members_, now->members) != now->members)
    backup_.schedule(at.clock.steady(), 0);
  // A restore applies the retention rules of its backup, which could delete what the new rules keep.
  if (const auto rules = storage::read_retention(at.store.read()).rules;
      !backup_.is_running() && std::exchange(retention_, rules) != rules)
    backup_.schedule(at.clock.steady(), 0);
}

void backup_schedule::start_backup(const running_node& at) {
  const auto& backup = at.settings.backup;
  // Without the slash, a missing directory would become the name of a file.
  std::vector<std::string> words{"backup", backup.location + (backup.location.ends_with('/') ? "" : "/"),
                                 "--data=" + at.settings.data.string(),
                                 "--unless-newer-than=" + std::to_string(is_backup_forced_ ? 0 : backup.interval_s),
                                 "--keys-kept-elsewhere"}; // in the recovery record
  if (backup.with_keys)
    words.emplace_back("--with-keys");
  backup_.start(std::move(words), at.settings, at.clock.steady());
}

void backup_schedule::start_record(const running_node& at) {
  is_record_outdated_ = false;
  is_record_full_ = at.clock.steady() >= full_record_at_;
  std::vector<std::string> words{"backup", at.settings.backup.location, "--data=" + at.settings.data.string(),
                                 is_record_full_ ? "--record-only=full" : "--record-only=incremental"};
  if (!at.live.file().empty())
    words.push_back("--config=" + at.live.file().string());
  record_.start(std::move(words), at.settings, at.clock.steady());
}

void backup_schedule::take_results(const backup_settings& settings, steady_ms now) {
  const std::int64_t records_apart_s = test_value("SIGNET_TEST_RECORDS_APART_MS", 5'000) / 1'000;
  const std::int64_t checks_apart_s = 3 * records_apart_s;
  if (const auto said = backup_.poll(settings, now); !said.is_null()) {
    take_backup_result(said);
    is_backup_forced_ = false;
    log_.forget_position();
    backup_.schedule(now, said.value("due_in_s", settings.interval_s));
    verification_.schedule(now, 0);
    newest_ = said.value("file", "");
  }
  if (log_.take_result(settings, now) && !std::exchange(is_backup_forced_, true))
    backup_.schedule(now, 0);
  if (const auto said = verification_.poll(settings, now); !said.is_null()) {
    verified_ = newest_;
    spdlog::info("backup_verified location={}", said.value("file", ""));
  }
  if (const auto said = record_.poll(settings, now); !said.is_null()) {
    take_record_result(said, now);
    record_check_.schedule(now, checks_apart_s);
    record_.schedule(now, records_apart_s);
    if (is_record_full_)
      full_record_at_ = now + static_cast<std::uint64_t>(settings.interval_s) * 1'000;
  }
  if (const auto said = record_check_.poll(settings, now); !said.is_null()) {
    record_check_.schedule(now, checks_apart_s);
    if (!said.value("exists", true)) {
      is_record_outdated_ = true;
      backup_.schedule(now, 0);
    }
  }
}

void backup_schedule::take_record_result(const nlohmann::json& said, steady_ms now) {
  constexpr std::uint64_t reported_ms = 86'400'000;
  spdlog::info("recovery_record_saved erasures={}", said.value("erasures", 0));
  const bool had_record = !std::exchange(record_url_, said.value("file", "")).empty();
  if (had_record && said.value("first", false)) {
    spdlog::warn("recovery_record_vanished location={}", record_url_);
    reports_empty_location_until_ = now + reported_ms;
  }
  if (said.value("other_key", false)) {
    spdlog::warn("recovery_secret_changed location={}", record_url_);
    reports_other_secret_until_ = now + reported_ms;
  }
  if (!said.value("cluster_secret", true))
    record_.set_problem(
        {{false, "the recovery record lacks the cluster secret", "see Keys in docs/operate/backup.md"}});
}

void backup_schedule::take_backup_result(const nlohmann::json& said) {
  if (said.contains("due_in_s"))
    return;
  spdlog::info("backup_uploaded location={} uploaded_bytes={}", said.value("file", ""),
               said.value("uploaded_bytes", std::uint64_t{}));
  if (said.contains("cluster_secret_missing")) {
    spdlog::warn("backup_lacks_cluster_secret location={}", said.value("file", ""));
    backup_.set_problem(
        {{true, "the last scheduled backup lacks the cluster secret of the bots, so older backups do not expire",
          "see Keys in docs/operate/backup.md"}});
  } else if (const auto why = said.value("cleanup_error", ""); !why.empty()) {
    spdlog::warn("backup_cleanup_failed problem=\"{}\"", why);
    backup_.set_problem({{false, "old backups were not deleted: " + why,
                          "the next backup tries again; if this persists, run signet doctor"}});
  } else if (said.contains("kept")) {
    backup_.set_problem(
        {{false, "an expired backup is kept, because no newer one has keys: " + said["kept"].at(0).get<std::string>(),
          "delete it if you do not need its keys, or set backup.with_keys"}});
  }
}

void backup_schedule::stop() {
  log_.stop();
  for (auto* each : {&backup_, &verification_, &record_, &record_check_})
    each->stop();
}

void backup_schedule::describe(admin::node_status& out, steady_ms now) const {
  log_.describe(out, now);
  out.backup_overdue_s = backup_.overdue_s(now);
  out.recovery_record_overdue_s = record_.overdue_s(now);
  out.backup_verification_failed = verification_.problem().has_value();
  for (const auto* each : {&backup_, &verification_, &record_, &record_check_})
    if (auto failed = each->problem())
      out.problems.push_back(std::move(*failed));
  if (now < reports_empty_location_until_.load())
    out.problems.push_back(
        {false, "the recovery record had vanished from backup.location, and was written again",
         "check that the volume is mounted and has the older backups; this notice ends after a day"});
  if (now < reports_other_secret_until_.load())
    out.problems.push_back({false, "this node's recovery secret did not open the previous recovery record",
                            "this is expected after a change of the secret, but check that all nodes have the same "
                            "backup.passphrase_file; this notice ends after a day"});
}

} // namespace signet
