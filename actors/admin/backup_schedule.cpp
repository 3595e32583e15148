#include "actors/admin/backup_schedule.hpp"

#include "actors/admin/node_status.hpp"
#include "actors/bots/sandbox/sandbox.hpp"
#include "actors/clock/node_clock.hpp"
#include "messages/util/json_input.hpp"
#include "storage/backup/bucket_claim.hpp"
#include "storage/setup/bucket_variables.hpp"

#include <csignal>
#include <cstring>
#include <fcntl.h>
#include <spawn.h>
#include <spdlog/spdlog.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <thread>

namespace signet {
namespace {

/// A takeover happens in the bucket, so the node learns of it only by trying again.
constexpr std::int64_t takeover_retry_s = 10;

bool advises_takeover(const std::optional<admin::problem>& problem) {
  return problem && problem->what.find("signet bucket take-over") != std::string::npos;
}

std::vector<std::string> backup_command_of(const node_settings& settings) {
  const auto& backup = settings.backup;
  std::vector<std::string> out{"signet",
                               "backup",
                               backup.location,
                               "--json",
                               "--data=" + settings.data.string(),
                               "--unless-newer-than=" + std::to_string(backup.interval_s)};
  if (!backup.passphrase_file.empty())
    out.push_back("--passphrase-file=" + backup.passphrase_file);
  if (!settings.storage.key_file.empty())
    out.push_back("--key-file=" + settings.storage.key_file);
  if (backup.with_keys)
    out.emplace_back("--with-keys");
  return out;
}

nlohmann::json json_object_in(const descriptor& file) {
  std::string text(static_cast<std::size_t>(std::max<off_t>(::lseek(file.get(), 0, SEEK_END), 0)), '\0');
  auto out = ::pread(file.get(), text.data(), text.size(), 0) > 0 ? parse_json(text) : nlohmann::json{};
  return out.is_object() ? out : nlohmann::json::object();
}

} // namespace

void backup_schedule::poll(const running_node& at) {
  const auto& settings = at.settings.backup;
  const auto wait = [&](std::int64_t seconds) {
    due_ = at.clock.steady() + static_cast<std::uint64_t>(seconds) * 1'000;
  };
  if (child_ != 0) {
    if (int how = -1; ::waitpid(child_, &how, WNOHANG) != 0) {
      child_ = 0;
      if (how == 0)
        trying_since_ = steady_ms{};
      wait(take_result(how == 0, settings));
    } else if (advises_takeover(problem()) && at.clock.steady() >= due_ + std::uint64_t{takeover_retry_s} * 1'000) {
      set_problem({}); // ownership is checked first, so this attempt is uploading
    }
  } else if (!query_replica(at).leads_surely) {
    set_problem({});
    due_ = {};
    trying_since_ = steady_ms{};
  } else if (at.clock.steady() >= due_ && check_ready(at)) {
    if (trying_since_.load() == steady_ms{})
      trying_since_ = at.clock.steady();
    if (!storage::claimant_of(at.store, at.settings.data))
      return; // a restored node can be ready before its log has the restore event
    if (const auto started = start(at.settings); !started)
      wait(take_failure(started.error().context, settings));
  }
}

status backup_schedule::start(const node_settings& settings) {
  output_ = descriptor{::memfd_create("backup-output", MFD_CLOEXEC)};
  if (!output_)
    return fail(ec::io, std::string{"cannot create a file for its output: "} + std::strerror(errno));
  auto words = backup_command_of(settings);
  std::vector<std::string> variables;
  for (const auto& [name, content] : bucket_variables(settings.s3))
    variables.push_back(name + "=" + content);
  posix_spawn_file_actions_t files;
  ::posix_spawn_file_actions_init(&files);
  ::posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  ::posix_spawn_file_actions_adddup2(&files, output_.get(), STDOUT_FILENO);
  ::posix_spawn_file_actions_addopen(&files, STDERR_FILENO, "/dev/null", O_WRONLY, 0);
  ::posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);
  posix_spawnattr_t how;
  ::posix_spawnattr_init(&how);
  sigset_t none;
  sigemptyset(&none);
  ::posix_spawnattr_setsigmask(&how, &none);
  ::posix_spawnattr_setflags(&how, POSIX_SPAWN_SETSIGMASK);
  pid_t child = 0;
  const int failure = ::posix_spawn(&child, "/proc/self/exe", &files, &how, exec_pointers(words).data(),
                                    exec_pointers(variables).data());
  ::posix_spawn_file_actions_destroy(&files);
  ::posix_spawnattr_destroy(&how);
  if (failure != 0)
    return fail(ec::io, std::string{"cannot start signet backup: "} + std::strerror(failure));
  child_ = child;
  return {};
}

std::int64_t backup_schedule::take_result(bool has_succeeded, const backup_settings& settings) {
  const auto said = json_object_in(output_);
  output_.close();
  if (!has_succeeded)
    return take_failure(said.contains("missing_files") ? "files are missing or damaged, or their bucket cannot be read"
                                                       : said.value("context", "its process ended without a result"),
                        settings);
  if (said.contains("due_in_s")) {
    set_problem({});
    return said.value("due_in_s", settings.interval_s);
  }
  spdlog::info("backup_uploaded location={} uploaded_bytes={}", said.value("file", ""),
               said.value("uploaded_bytes", std::uint64_t{}));
  if (said.contains("cluster_secret_missing")) {
    spdlog::warn("backup_lacks_cluster_secret location={}", said.value("file", ""));
    set_problem(
        {{true, "the last scheduled backup lacks the cluster secret of the bots, so older backups do not expire",
          "see Keys in docs/backup.md"}});
  } else if (const auto why = said.value("cleanup_error", ""); !why.empty()) {
    spdlog::warn("backup_cleanup_failed problem=\"{}\"", why);
    set_problem({{false, "old backups were not deleted from the bucket: " + why,
                  "the next backup tries again; if this persists, run signet doctor"}});
  } else {
    set_problem({});
  }
  return settings.interval_s;
}

std::int64_t backup_schedule::take_failure(const std::string& why, const backup_settings& settings) {
  constexpr std::int64_t retry_s = 300;
  admin::problem failed{
      false, "the scheduled backup failed: " + why,
      "the node tries again within five minutes, and shows this until then; signet doctor checks the bucket"};
  const bool awaits_takeover = advises_takeover(failed);
  if (awaits_takeover)
    failed.next = "see Ownership and takeover in docs/object-storage.md; the node notices a takeover within 20 s";
  if (!awaits_takeover || !advises_takeover(problem()))
    spdlog::error("backup_failed problem=\"{}\"", why);
  set_problem(std::move(failed));
  return std::min(awaits_takeover ? takeover_retry_s : retry_s, settings.interval_s);
}

void backup_schedule::stop() {
  constexpr int polls_max = 250;
  constexpr std::chrono::milliseconds poll_period{20};
  const auto child = std::exchange(child_, 0);
  if (child == 0)
    return;
  ::kill(child, SIGTERM); // it then deletes its marker
  for (int polls = 0; ::waitpid(child, nullptr, WNOHANG) == 0; ++polls) {
    if (polls == polls_max)
      ::kill(child, SIGKILL);
    std::this_thread::sleep_for(poll_period);
  }
}

std::optional<admin::problem> backup_schedule::problem() const {
  const std::lock_guard lock{mutex_};
  return problem_;
}

std::uint64_t backup_schedule::overdue_s(steady_ms now) const {
  const auto since = trying_since_.load();
  return since == steady_ms{} || now < since ? 0 : (value(now) - value(since)) / 1'000;
}

void backup_schedule::set_problem(std::optional<admin::problem> what) {
  const std::lock_guard lock{mutex_};
  problem_ = std::move(what);
}

} // namespace signet
