#include "gateway/backup_job.hpp"

#include "gateway/accounts/backup_series.hpp"
#include "gateway/store/state_backup.hpp"
#include "messages/envelope/labels.hpp"

#include <spdlog/spdlog.h>

namespace signet::gateway {
namespace {

/// Keys are written by renaming a file, which changes the time of its directory.
std::vector<std::filesystem::file_time_type> modification_times(const gateway_home& home) {
  std::vector<std::filesystem::file_time_type> out;
  const auto add = [&](const std::filesystem::path& path) {
    std::error_code absent;
    out.push_back(std::filesystem::last_write_time(path, absent));
  };
  for (const auto& each :
       {home.directory().parent_path(), home.directory(), home.directory() / "identities", home.removals()})
    add(each);
  for (const auto& name : home.account_names().value_or(std::vector<std::string>{})) {
    add(home.account_file(name));
    add(home.directory() / "identities" / name);
    add(home.directory() / "identities" / name / "reading");
  }
  return out;
}

void log_cleanup_failure(const std::string& why) { log_warning("backup_cleanup_failed", {}, log_field("reason", why)); }

} // namespace

std::chrono::microseconds backup_job::poll() {
  using namespace std::chrono_literals;
  const auto start = clock::now();
  auto times = modification_times(home_);
  if (const auto done = times == seen_times_ && start < due_ ? status{} : back_up(start >= due_); !done) {
    log_warning("backup_failed", {}, log_field("reason", render(done.error())));
    failing_since_ = failing_since_.value_or(start);
    overdue_s_ = std::chrono::ceil<std::chrono::seconds>(clock::now() - *failing_since_).count();
    return std::min<std::chrono::seconds>(30s, plan_.interval);
  }
  seen_times_ = std::move(times);
  failing_since_.reset();
  overdue_s_ = 0;
  // A backup of a large fleet takes seconds, and must not run all the time.
  return std::clamp<std::chrono::microseconds>(
      std::chrono::ceil<std::chrono::microseconds>(10 * (clock::now() - start)), 2s, 60s);
}

status backup_job::back_up(bool even_if_unchanged) {
  const auto own = home_.load_key();
  const auto state = gather_state(disk_.read());
  const auto accounts = own.and_then([&](const signing_key&) { return gather_accounts(home_, state); });
  if (!accounts)
    return std::unexpected(accounts.error());
  const auto contents = hash(label::backup, as_bytes(accounts->text));
  if (contents == saved_ && !even_if_unchanged)
    return {};
  const auto target =
      storage::backup_target::open(plan_.location, {.interrupted = [this] { return is_stopping_.load(); }});
  return target.and_then([&](const auto&) { return encrypt_accounts(*accounts, *plan_.key); })
      .and_then(
          [&](const bytes& document) { return add_backup(*target, own->public_half(), document, log_cleanup_failure); })
      .transform([&](const std::string& url) {
        spdlog::info("backup_saved accounts={}{}", accounts->count, log_field("location", url));
        saved_ = contents;
        due_ = clock::now() + plan_.interval;
      });
}

} // namespace signet::gateway
