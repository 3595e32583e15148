#include "actors/admin/log_shipping.hpp"

#include "actors/clock/node_clock.hpp"
#include "storage/views/read.hpp"

#include <spdlog/spdlog.h>

namespace signet {

bool log_shipping::take_result(const backup_settings& settings, steady_ms now) {
  const auto said = upload_.poll(settings, now);
  if (said.is_null())
    return false;
  upload_.schedule(started_, settings.continuous_interval_s);
  shipped_ = said.value("index", std::uint64_t{});
  lock_ = said.value("lock", "");
  if (shipped_ != 0 && complete_at_.load() != steady_ms{})
    complete_at_ = started_;
  if (const auto size_bytes = said.value("uploaded_bytes", std::uint64_t{}); size_bytes > 0)
    spdlog::info("log_segment_uploaded last_index={} uploaded_bytes={}", shipped_, size_bytes);
  return said.value("needs_backup", false);
}

void log_shipping::poll(const running_node& at) {
  const auto now = at.clock.steady();
  if (at.settings.backup.continuous_interval_s == 0 ||
      value(storage::read_applied(at.store.read()).index) <= shipped_) {
    complete_at_ = steady_ms{};
    return;
  }
  if (complete_at_.load() == steady_ms{})
    complete_at_ = now;
  if (!upload_.is_due(now))
    return;
  started_ = now;
  std::vector<std::string> words{"backup", at.settings.backup.location, "--data=" + at.settings.data.string(),
                                 "--log-after=" + std::to_string(shipped_)};
  // Other users can read the arguments of a process, and could try passphrases against the lock.
  upload_.start(std::move(words), at.settings, now, {{"_SIGNET_SEGMENT_LOCK", lock_}});
}

void log_shipping::reset() {
  upload_.reset();
  forget_position();
  complete_at_ = steady_ms{};
}

void log_shipping::describe(admin::node_status& out, steady_ms now) const {
  const auto since = complete_at_.load();
  out.backup_safe_age_s = since == steady_ms{} || now < since ? 0 : (value(now) - value(since)) / 1'000;
  if (auto failed = upload_.problem())
    out.problems.push_back(std::move(*failed));
}

} // namespace signet
