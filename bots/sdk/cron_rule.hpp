#pragma once
// A cron rule as a set of local times. A local time counts the seconds since 1970 on the clock of some time zone.

#include <bitset>
#include <cstdint>
#include <optional>
#include <string_view>

namespace signet::bots {

struct cron_rule {
  /// Bit n is set if the field allows the value n. Sunday is 0.
  using values = std::bitset<64>;
  values minutes, hours, days, months, weekdays;
  bool either_day = false;    ///< Both day fields are restricted, so one of them is enough.
  bool follows_clock = false; ///< The hour field begins with `*`.

  /// Throws std::invalid_argument with a sentence for the author of the program.
  static cron_rule parse(std::string_view text);

  /// The first matching local time that is at least `from` and less than `until`.
  std::optional<std::int64_t> first_match(std::int64_t from, std::int64_t until) const;
};

} // namespace signet::bots
