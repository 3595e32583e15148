#include "schedule.hpp"

#include "time_zone.hpp"

#include <algorithm>

namespace signet::bots {
namespace {

/// The first time after `after` at which the local clock shows a matching time.
std::optional<std::int64_t> next_by_clock(const cron_rule& rule, const time_zone& zone, std::int64_t after) {
  const auto limit = after + cron_search_seconds;
  for (auto time = after + 1; time < limit;) {
    const auto [offset, end] = zone.period_at(time);
    if (const auto match = rule.first_match(time + offset, std::min(end, limit) + offset))
      return *match - offset;
    time = end;
  }
  return std::nullopt;
}

/// The latest local time that the clock has shown up to `now`. It is ahead of the clock during a repeated hour.
std::int64_t latest_local_time(const time_zone& zone, std::int64_t now) {
  auto latest = now + zone.period_at(now).offset;
  for (auto period = zone.period_at(now - 2 * time_zone::offset_max); period.end <= now;
       period = zone.period_at(period.end))
    latest = std::max(latest, period.end - 1 + period.offset);
  return latest;
}

/// Each matching local time runs once, when the clock first reaches or passes it.
std::optional<std::int64_t> next_once_each(const cron_rule& rule, const time_zone& zone, std::int64_t after) {
  const auto latest = latest_local_time(zone, after);
  const auto match = rule.first_match(latest + 1, latest + cron_search_seconds);
  if (!match)
    return std::nullopt;
  for (auto time = std::max(after + 1, *match - time_zone::offset_max);;) {
    const auto [offset, end] = zone.period_at(time);
    if (*match - offset < end)
      return std::max(time, *match - offset);
    time = end;
  }
}

} // namespace

wall_ms next_run(const recurrence& rule, wall_ms previous, wall_ms now) {
  // A run never repeats, even if the time of its turn is before the time at which it was due.
  const auto after = value(std::max(previous, now));
  const auto cron = parse_schedule(rule, wall_ms{after});
  if (!cron)
    return wall_ms{after + rule.every_ms - (after - value(previous)) % rule.every_ms};
  const auto zone = time_zone::load(rule.zone);
  const auto second = static_cast<std::int64_t>(after / 1000);
  const auto next = cron->follows_clock ? next_by_clock(*cron, zone, second) : next_once_each(*cron, zone, second);
  if (!next)
    refuse_unmatched_rule(rule);
  return wall_ms{static_cast<std::uint64_t>(*next) * 1000};
}

} // namespace signet::bots
