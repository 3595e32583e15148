#include "actors/admin/scheduled_command.hpp"

#include "messages/util/json_input.hpp"
#include "messages/util/parent_process.hpp"
#include "messages/util/test_values.hpp"
#include "storage/setup/bucket_variables.hpp"

#include <spdlog/spdlog.h>

namespace signet {
namespace {

/// A takeover happens in the bucket, so the node learns of it only by trying again.
constexpr std::uint32_t takeover_retry_ms = 10'000;

bool advises_takeover(const std::optional<admin::problem>& problem) {
  return problem && problem->what.find("signet bucket take-over") != std::string::npos;
}

} // namespace

void scheduled_command::start(std::vector<std::string> words, const node_settings& settings, steady_ms now,
                              const std::map<std::string, std::string>& more_variables) {
  if (trying_since_.load() == steady_ms{})
    trying_since_ = now;
  words.insert(words.begin(), "signet");
  words.emplace_back("--json");
  if (!settings.backup.passphrase_file.empty())
    words.push_back("--passphrase-file=" + settings.backup.passphrase_file);
  if (!settings.storage.key_file.empty())
    words.push_back("--key-file=" + settings.storage.key_file);
  auto variables = bucket_variables(settings.s3);
  variables.insert_range(more_variables);
  variables[parent_variable] = std::to_string(::getpid());
  if (const auto started = child_.start("/proc/self/exe", std::move(words), variables); !started)
    take_failure(started.error().context, settings.backup, now);
}

nlohmann::json scheduled_command::poll(const backup_settings& settings, steady_ms now) {
  const auto ended = child_.wait();
  if (!ended) {
    if (is_running() && advises_takeover(problem()) && now >= due_ + std::uint64_t{takeover_retry_ms})
      set_problem({}); // ownership is checked first, so this attempt is uploading
    return {};
  }
  auto said = parse_json(ended->output);
  if (!said.is_object())
    said = nlohmann::json::object();
  if (ended->has_succeeded) {
    trying_since_ = steady_ms{};
    set_problem({});
    return said;
  }
  take_failure(said.contains("missing_files") ? "files are missing or damaged, or their bucket cannot be read"
                                              : said.value("context", "its process ended without a result"),
               settings, now);
  return {};
}

void scheduled_command::take_failure(const std::string& why, const backup_settings& settings, steady_ms now) {
  admin::problem failed{false, what_ + " failed: " + why,
                        "the node tries again within " + std::to_string(retry_s_) +
                            " s, and shows this until then; signet doctor checks the location"};
  const bool awaits_takeover = advises_takeover(failed);
  if (awaits_takeover)
    failed.next =
        "see Ownership and takeover in docs/operate/object-storage.md; the node notices a takeover within 20 s";
  if (!awaits_takeover || !advises_takeover(problem()))
    spdlog::error("{} problem=\"{}\"", event_, why);
  set_problem(std::move(failed));
  const std::int64_t takeover_retry_s = test_value("SIGNET_TEST_TAKEOVER_RETRY_MS", takeover_retry_ms) / 1'000;
  schedule(now, std::min(awaits_takeover ? takeover_retry_s : retry_s_, settings.interval_s));
}

void scheduled_command::reset() {
  set_problem({});
  due_ = {};
  trying_since_ = steady_ms{};
}

std::optional<admin::problem> scheduled_command::problem() const {
  const std::lock_guard lock{mutex_};
  return problem_;
}

std::uint64_t scheduled_command::overdue_s(steady_ms now) const {
  const auto since = trying_since_.load();
  return since == steady_ms{} || now < since ? 0 : (value(now) - value(since)) / 1'000;
}

void scheduled_command::set_problem(std::optional<admin::problem> what) {
  const std::lock_guard lock{mutex_};
  problem_ = std::move(what);
}

} // namespace signet
