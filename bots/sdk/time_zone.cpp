#include "time_zone.hpp"

#include <limits>
#include <map>
#include <mutex>

namespace signet::bots {

time_zone time_zone::load(const std::string& name, const std::filesystem::path& directory) {
  if (is_utc(name))
    return {};
  struct loaded_zone {
    std::filesystem::path file;
    std::filesystem::file_time_type modified;
    std::size_t loads = 0;
    std::optional<time_zone> zone;
  };
  static std::mutex mutex;
  static std::map<std::string, loaded_zone> loaded; // It has at most one entry for each name in the database.

  const auto key = directory.string() + "/" + name;
  const std::scoped_lock lock{mutex};
  std::error_code ignored;
  // An update of tzdata takes effect without a restart. While the file cannot be read, the loaded zone stays in use.
  const auto known = loaded.find(key);
  if (known == loaded.end() || known->second.modified != last_write_time(known->second.file, ignored)) {
    try {
      const auto file = absolute(find_zone_file(name, directory));
      auto& entry = loaded[key];
      entry.file = file;
      entry.modified = last_write_time(file, ignored);
      // CCTZ reads each path only once, so every version of the file gets another spelling of it.
      if (time_zone read; cctz::load_time_zone(std::string(entry.loads++, '/') + file.string(), &read.zone_))
        entry.zone = read;
    } catch (const std::invalid_argument&) {
      if (known == loaded.end())
        throw;
    }
  }
  const auto& zone = loaded.at(key).zone;
  if (!zone)
    refuse_unknown_zone(name);
  return *zone;
}

time_zone::period time_zone::period_at(std::int64_t time) const {
  const cctz::time_point<cctz::seconds> at{cctz::seconds{time}};
  const auto offset = zone_.lookup(at).offset;
  cctz::time_zone::civil_transition next;
  if (!zone_.next_transition(at, &next))
    return {offset, std::numeric_limits<std::int64_t>::max()};
  return {offset, (next.from - cctz::civil_second{1970}) - offset};
}

} // namespace signet::bots
