#pragma once
// Which schedules a node accepts. A program checks that too, so that its handler can catch the error. It computes no
// times, because a static program cannot link the library for time zones.

#include "cron_rule.hpp"
#include "signet/turn.hpp"

#include <filesystem>

namespace signet::bots {

inline constexpr std::string_view zone_directory = "/usr/share/zoneinfo";
/// The rarest rule, 29 February on one day of the week, has gaps of up to 40 years.
inline constexpr std::int64_t cron_search_seconds = std::int64_t{41} * 366 * 24 * 3600;

// All of these throw std::invalid_argument with a sentence for the author of the program.

void check_schedule(const recurrence& rule, wall_ms now);
/// Checks everything but the zone. Nothing: the schedule is an interval.
std::optional<cron_rule> parse_schedule(const recurrence& rule, wall_ms now);
[[noreturn]] void refuse_unmatched_rule(const recurrence& rule);

inline bool is_utc(std::string_view zone) { return zone.empty() || zone == "UTC"; }
/// The file of an IANA name, which the package tzdata installs.
std::filesystem::path find_zone_file(const std::string& name, const std::filesystem::path& directory = zone_directory);
[[noreturn]] void refuse_unknown_zone(const std::string& name);

} // namespace signet::bots
