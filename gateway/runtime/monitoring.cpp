#include "gateway/runtime/monitoring.hpp"

#include "clients/cpp/runtime.hpp"

#include <map>
#include <mutex>
#include <nlohmann/json.hpp>
#include <spdlog/spdlog.h>

namespace signet::gateway {
namespace {

struct log_period {
  client_core::deadline end;
  std::uint64_t count = 0;
};

void log_within_limit(spdlog::level::level_enum level, const std::string& event, const std::string& subject,
                      const std::string& details, std::uint64_t lines_max) {
  constexpr std::size_t subjects_max = 50'000;
  static std::mutex mutex;
  static std::map<std::string, log_period> repeats;
  static std::map<std::pair<std::string, int>, log_period> lines;

  const auto now = client_core::in({}), end = now + std::chrono::seconds{10};
  const std::lock_guard lock{mutex};
  if (repeats.size() >= subjects_max)
    repeats.clear();
  auto& written = lines[{event, level}];
  if (now >= written.end)
    written = {end};
  const bool is_over_limit = written.count >= lines_max;
  auto& seen = repeats[is_over_limit ? event : event + subject];
  ++seen.count;
  if (now < seen.end)
    return;
  ++written.count;
  spdlog::log(level, "{}{} count={}", event, is_over_limit ? " rate_limited=true" : subject + details, seen.count);
  seen = {end};
}

} // namespace

std::string log_field(std::string_view name, std::string_view text) {
  constexpr std::size_t text_bytes_max = 512;
  const nlohmann::json quoted = text.substr(0, text_bytes_max);
  return " " + std::string{name} + "=" + quoted.dump(-1, ' ', true, nlohmann::json::error_handler_t::replace);
}

std::string reason_of(const error& problem) { return problem.context.empty() ? render(problem) : problem.context; }

void log_warning(std::string_view event, const std::string& subject, const std::string& details) {
  log_within_limit(spdlog::level::warn, std::string{event}, subject, details, UINT64_MAX);
}

void log_frequent(std::string_view event, const std::string& subject, const std::string& details, bool is_warning) {
  log_within_limit(is_warning ? spdlog::level::warn : spdlog::level::info, std::string{event}, subject, details, 200);
}

} // namespace signet::gateway
