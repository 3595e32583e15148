#include "schedule_rules.hpp"

#include <fstream>
#include <stdexcept>

namespace signet::bots {
namespace {

constexpr std::uint64_t interval_min_ms = 1000, interval_max_ms = std::uint64_t{100} * 366 * 86'400'000;
constexpr std::uint64_t year_10000_ms = 253'402'300'800'000;
constexpr std::size_t zone_name_max = 64;

/// Every part of an IANA name begins with a capital letter. That excludes absolute paths, "..", the machine's own
/// "localtime", and the copies under "posix" and "right".
bool is_zone_name(std::string_view name) {
  char before = '/';
  for (const char letter : name) {
    const bool may_follow = (letter >= 'a' && letter <= 'z') || (letter >= '0' && letter <= '9') ||
                            std::string_view{"/_+-"}.find(letter) != std::string_view::npos;
    if (!(letter >= 'A' && letter <= 'Z') && (before == '/' || !may_follow))
      return false;
    before = letter;
  }
  return before != '/' && name.size() <= zone_name_max;
}

/// Browsers report older names such as Asia/Calcutta. Debian 13 has no files for them, but its tzdata.zi has a line
/// "L TARGET NAME" for each.
std::string resolve_link(const std::string& name, const std::filesystem::path& directory) {
  std::ifstream index{directory / "tzdata.zi"};
  for (std::string line; std::getline(index, line);)
    if (line.starts_with("L ") && line.ends_with(" " + name))
      return line.substr(2, line.find(' ', 2) - 2);
  return name;
}

} // namespace

void check_schedule(const recurrence& rule, wall_ms now) {
  if (parse_schedule(rule, now) && !is_utc(rule.zone))
    find_zone_file(rule.zone);
}

std::optional<cron_rule> parse_schedule(const recurrence& rule, wall_ms now) {
  if (value(now) >= year_10000_ms)
    throw std::invalid_argument{"a recurring timer cannot start after the year 9999"};
  if (rule.cron.empty()) {
    if (rule.every_ms < interval_min_ms || rule.every_ms > interval_max_ms)
      throw std::invalid_argument{"a recurring timer needs a cron rule, or an interval from 1 second to 100 years"};
    return std::nullopt;
  }
  if (rule.every_ms != 0)
    throw std::invalid_argument{"a recurring timer has either an interval or a cron rule, not both"};
  const auto cron = cron_rule::parse(rule.cron);
  const auto second = static_cast<std::int64_t>(value(now) / 1000);
  if (!cron.first_match(second, second + cron_search_seconds))
    refuse_unmatched_rule(rule);
  return cron;
}

void refuse_unmatched_rule(const recurrence& rule) {
  throw std::invalid_argument{"invalid cron rule \"" + rule.cron + "\": it never matches"};
}

std::filesystem::path find_zone_file(const std::string& name, const std::filesystem::path& directory) {
  if (!is_zone_name(name))
    throw std::invalid_argument{
        "invalid time zone name; use a capitalised IANA name without spaces, such as \"Europe/Berlin\""};
  std::error_code ignored;
  auto file = directory / name;
  if (!exists(file, ignored))
    file = directory / resolve_link(name, directory);
  if (!is_regular_file(file, ignored))
    refuse_unknown_zone(name);
  return file;
}

void refuse_unknown_zone(const std::string& name) {
  throw std::invalid_argument{"unknown time zone \"" + name +
                              "\"; use an IANA name such as \"Europe/Berlin\", and check that tzdata is installed"};
}

} // namespace signet::bots
