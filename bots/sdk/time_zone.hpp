#pragma once
// Time zones of the IANA database, read by CCTZ. Times are seconds since 1970 in UTC, and offsets are seconds east of
// UTC.

#include "schedule_rules.hpp"

#include <cctz/time_zone.h>

namespace signet::bots {

class time_zone {
public:
  /// No offset is larger than this, in either direction.
  static constexpr std::int64_t offset_max = std::int64_t{26} * 3600;

  /// The offset at some time, and the first later time at which it may change.
  struct period {
    std::int64_t offset = 0, end = 0;
  };

  /// Thread-safe. An empty name means UTC. Throws std::invalid_argument if there is no such zone.
  static time_zone load(const std::string& name, const std::filesystem::path& directory = zone_directory);

  period period_at(std::int64_t time) const;

private:
  cctz::time_zone zone_;
};

} // namespace signet::bots
