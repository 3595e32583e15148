#pragma once
// Time zones of the IANA database, from the TZif files (RFC 8536) that the package tzdata installs.
// Times are seconds since 1970 in UTC, and offsets are seconds east of UTC.

#include "messages/bytes.hpp"

#include <memory>

namespace signet::bots {

class time_zone {
public:
  /// No offset is larger than this, in either direction.
  static constexpr std::int64_t offset_max = 26 * 3600;

  /// The offset at some time, and the first later time at which it may change.
  struct period {
    std::int64_t offset = 0, end = 0;
  };

  /// Returns nothing unless the bytes are a TZif file of version 2 or later without leap seconds.
  static std::optional<time_zone> parse(bytes_view file);

  /// Thread-safe. An empty name means UTC. Throws std::invalid_argument if there is no such zone.
  static std::shared_ptr<const time_zone> load(const std::string& name,
                                               std::string_view directory = "/usr/share/zoneinfo");

  /// `time` is in the years 1900 to 20000.
  period period_at(std::int64_t time) const;

  /// From `time` on, the zone has this offset.
  struct transition {
    std::int64_t time = 0, offset = 0;
  };
  /// A transition that happens every year, as a POSIX TZ string describes it.
  struct yearly_transition {
    enum class form { weekday_of_month, day_without_leap_day, day_of_year } kind = form::day_of_year;
    int month = 0, week = 0, day = 0;
    std::int64_t time_of_day = 0, offset_before = 0, offset = 0;
  };

private:
  std::int64_t first_offset_ = 0;
  std::vector<transition> transitions_;
  std::vector<yearly_transition> yearly_; ///< These apply after the last of `transitions_`.
};

} // namespace signet::bots
