#include "actors/gateway/relay/monitoring.hpp"

#include <map>
#include <mutex>
#include <nlohmann/json.hpp>
#include <spdlog/spdlog.h>

namespace signet::gateway {

std::string log_field(std::string_view name, std::string_view text) {
  constexpr std::size_t text_bytes_max = 512;
  const nlohmann::json quoted = text.substr(0, text_bytes_max);
  return " " + std::string{name} + "=" + quoted.dump(-1, ' ', true, nlohmann::json::error_handler_t::replace);
}

std::string reason_of(const error& problem) { return problem.context.empty() ? render(problem) : problem.context; }

void log_warning(std::string_view event, const std::string& subject, const std::string& details) {
  constexpr std::size_t subjects_max = 10'000;
  struct repeats {
    std::chrono::steady_clock::time_point quiet_until;
    std::uint64_t count = 0;
  };
  static std::mutex mutex;
  static std::map<std::string, repeats> seen;

  const auto now = std::chrono::steady_clock::now();
  const std::lock_guard lock{mutex};
  if (seen.size() >= subjects_max)
    seen.clear();
  auto& [quiet_until, count] = seen[std::string{event} + subject];
  ++count;
  if (now < quiet_until)
    return;
  quiet_until = now + std::chrono::seconds{10};
  spdlog::warn("{}{}{} count={}", event, subject, details, std::exchange(count, 0));
}

} // namespace signet::gateway
