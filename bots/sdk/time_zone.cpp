#include "time_zone.hpp"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <limits>
#include <map>
#include <mutex>
#include <stdexcept>

namespace signet::bots {
namespace {

using yearly_transition = time_zone::yearly_transition;

constexpr std::size_t zone_name_max = 64, zone_file_max = 64 * 1024;
constexpr std::int64_t end_of_time = std::numeric_limits<std::int64_t>::max();

bool is_valid_offset(std::int64_t offset) { return std::abs(offset) <= time_zone::offset_max; }

/// Reads the footer of a TZif file, such as "CET-1CEST,M3.5.0,M10.5.0/3".
class footer_reader {
public:
  explicit footer_reader(std::string_view text) : rest_(text) {}

  /// The list is empty for a zone without daylight saving time.
  std::optional<std::vector<yearly_transition>> read() {
    std::vector<yearly_transition> transitions;
    if (rest_.empty())
      return transitions;
    skip_abbreviation();
    const auto standard = -duration();
    if (!rest_.empty()) {
      skip_abbreviation();
      const auto daylight = rest_.starts_with(',') ? standard + 3600 : -duration();
      require(is_valid_offset(standard) && is_valid_offset(daylight));
      transitions.push_back(transition(standard, daylight));
      transitions.push_back(transition(daylight, standard));
    }
    return is_valid_ && rest_.empty() ? std::optional{transitions} : std::nullopt;
  }

private:
  void require(bool condition) { is_valid_ = is_valid_ && condition; }

  bool skip(char wanted) {
    const bool is_next = rest_.starts_with(wanted);
    rest_.remove_prefix(is_next ? 1 : 0);
    return is_next;
  }

  void skip_abbreviation() {
    const bool is_quoted = skip('<');
    rest_.remove_prefix(std::min(rest_.size(), rest_.find_first_of(is_quoted ? ">" : "+-,0123456789")));
    require(!is_quoted || skip('>'));
  }

  int number(int least, int most) {
    int value = 0;
    const auto [end, error] = std::from_chars(rest_.data(), rest_.data() + rest_.size(), value);
    rest_.remove_prefix(static_cast<std::size_t>(end - rest_.data()));
    require(error == std::errc{} && value >= least && value <= most);
    return std::clamp(value, least, most);
  }

  /// [+-]hours[:minutes[:seconds]]
  std::int64_t duration() {
    const bool is_negative = !skip('+') && skip('-');
    std::int64_t seconds = std::int64_t{number(0, 167)} * 3600;
    for (int unit = 60; unit > 0 && skip(':'); unit /= 60)
      seconds += std::int64_t{number(0, 59)} * unit;
    return is_negative ? -seconds : seconds;
  }

  yearly_transition transition(std::int64_t offset_before, std::int64_t offset) {
    yearly_transition result{.offset_before = offset_before, .offset = offset};
    require(skip(','));
    if (skip('M')) {
      result.kind = yearly_transition::form::weekday_of_month;
      result.month = number(1, 12);
      require(skip('.'));
      result.week = number(1, 5);
      require(skip('.'));
      result.day = number(0, 6);
    } else if (skip('J')) {
      result.kind = yearly_transition::form::day_without_leap_day;
      result.day = number(1, 365);
    } else {
      result.day = number(0, 365);
    }
    result.time_of_day = skip('/') ? duration() : 7200;
    return result;
  }

  std::string_view rest_;
  bool is_valid_ = true;
};

std::chrono::sys_days date_in(std::chrono::year year, const yearly_transition& rule) {
  using namespace std::chrono;
  if (rule.kind == yearly_transition::form::weekday_of_month) {
    const weekday day{static_cast<unsigned>(rule.day)};
    const auto month = year / rule.month;
    return rule.week == 5 ? sys_days{month / day[last]} : sys_days{month / day[static_cast<unsigned>(rule.week)]};
  }
  const sys_days new_year{year / January / 1};
  if (rule.kind == yearly_transition::form::day_of_year)
    return new_year + days{rule.day};
  return new_year + days{year.is_leap() && rule.day >= 60 ? rule.day : rule.day - 1};
}

/// The transitions of five years, in order. There is always one before `time` and one after it.
std::vector<time_zone::transition> transitions_around(std::int64_t time, const std::vector<yearly_transition>& rules) {
  using namespace std::chrono;
  const auto middle = year_month_day{floor<days>(sys_seconds{seconds{time}})}.year();
  std::vector<time_zone::transition> transitions;
  for (auto year = middle - years{2}; year <= middle + years{2}; ++year)
    for (const auto& rule : rules) {
      const auto midnight = sys_seconds{date_in(year, rule)}.time_since_epoch().count();
      transitions.push_back({midnight + rule.time_of_day - rule.offset_before, rule.offset});
    }
  // Permanent daylight saving time ends and starts again in the same second, and the start must stay last.
  std::ranges::stable_sort(transitions, {}, &time_zone::transition::time);
  return transitions;
}

/// One header of a TZif file and the data that follows it.
struct tzif_block {
  static constexpr std::size_t header_size = 44, type_size = 6;
  std::uint64_t leap_count = 0, time_count = 0, type_count = 0;
  bytes_view data, rest;
};

std::optional<tzif_block> read_block(bytes_view file, std::uint64_t time_size) {
  if (file.size() < tzif_block::header_size || !as_text(file).starts_with("TZif") || file[4] < '2')
    return std::nullopt;
  const auto count = [&](std::size_t index) -> std::uint64_t { return read_u32(file.data() + 20 + 4 * index); };
  const auto size = count(0) + count(1) + count(2) * (time_size + 4) + count(3) * (time_size + 1) +
                    count(4) * tzif_block::type_size + count(5);
  const auto body = file.subspan(tzif_block::header_size);
  if (size > body.size())
    return std::nullopt;
  return tzif_block{count(2), count(3), count(4), body.first(size), body.subspan(size)};
}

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

std::optional<time_zone> read_zone(const std::filesystem::path& path) {
  std::string content(zone_file_max, '\0');
  std::ifstream file{path, std::ios::binary};
  file.read(content.data(), static_cast<std::streamsize>(content.size()));
  content.resize(static_cast<std::size_t>(file.gcount()));
  return time_zone::parse(as_bytes(content));
}

/// Browsers report older names such as Asia/Calcutta. Debian 13 has no files for them, but its tzdata.zi has a line
/// "L TARGET NAME" for each.
std::filesystem::path find_zone_file(const std::filesystem::path& directory, const std::string& name) {
  if (std::error_code ignored; std::filesystem::exists(directory / name, ignored))
    return directory / name;
  std::ifstream index{directory / "tzdata.zi"};
  for (std::string line; std::getline(index, line);)
    if (line.starts_with("L ") && line.ends_with(" " + name))
      return directory / line.substr(2, line.find(' ', 2) - 2);
  return directory / name;
}

} // namespace

std::optional<time_zone> time_zone::parse(bytes_view file) {
  const auto legacy = read_block(file, 4);
  const auto block = legacy ? read_block(legacy->rest, 8) : std::nullopt;
  if (!block || block->type_count == 0 || block->leap_count != 0)
    return std::nullopt;
  const auto type_of_time = block->data.subspan(block->time_count * 8), types = type_of_time.subspan(block->time_count);
  std::vector<std::int64_t> offsets;
  for (std::size_t type = 0; type < block->type_count; ++type)
    offsets.push_back(static_cast<std::int32_t>(read_u32(&types[type * tzif_block::type_size])));
  if (!std::ranges::all_of(offsets, is_valid_offset))
    return std::nullopt;

  time_zone zone;
  zone.first_offset_ = offsets.front();
  for (std::size_t index = 0; index < block->time_count; ++index) {
    const auto time = static_cast<std::int64_t>(read_u64(&block->data[index * 8]));
    if (type_of_time[index] >= offsets.size() || (index > 0 && time <= zone.transitions_.back().time))
      return std::nullopt;
    zone.transitions_.push_back({time, offsets[type_of_time[index]]});
  }

  const auto footer = as_text(block->rest);
  if (footer.size() < 2 || footer.front() != '\n' || footer.back() != '\n')
    return std::nullopt;
  auto yearly = footer_reader{footer.substr(1, footer.size() - 2)}.read();
  if (!yearly)
    return std::nullopt;
  zone.yearly_ = std::move(*yearly);
  return zone;
}

std::shared_ptr<const time_zone> time_zone::load(const std::string& name, std::string_view directory) {
  if (name.empty() || name == "UTC")
    return std::make_shared<time_zone>();
  if (!is_zone_name(name))
    throw std::invalid_argument{
        "invalid time zone name; use a capitalised IANA name without spaces, such as \"Europe/Berlin\""};

  struct loaded_zone {
    std::filesystem::path file;
    std::filesystem::file_time_type modified;
    std::shared_ptr<const time_zone> zone;
  };
  static std::mutex mutex;
  static std::map<std::string, loaded_zone> loaded; // It has at most one entry for each name in the database.

  const auto key = std::string{directory} + "/" + name;
  std::error_code ignored;
  const std::scoped_lock lock{mutex};
  // An update of tzdata takes effect without a restart. While the file cannot be read, the loaded zone stays in use.
  auto known = loaded.find(key);
  if (known == loaded.end() || known->second.modified != last_write_time(known->second.file, ignored)) {
    const auto file = find_zone_file(directory, name);
    const auto modified = last_write_time(file, ignored);
    if (const auto zone = read_zone(file))
      known = loaded.insert_or_assign(key, loaded_zone{file, modified, std::make_shared<time_zone>(*zone)}).first;
  }
  if (known != loaded.end())
    return known->second.zone;
  throw std::invalid_argument{"unknown time zone \"" + name +
                              "\"; use an IANA name such as \"Europe/Berlin\", and check that tzdata is installed"};
}

time_zone::period time_zone::period_at(std::int64_t time) const {
  const auto find_in = [&](const std::vector<transition>& list) {
    const auto next = std::ranges::upper_bound(list, time, {}, &transition::time);
    return period{next == list.begin() ? first_offset_ : std::prev(next)->offset,
                  next == list.end() ? end_of_time : next->time};
  };
  const auto listed = find_in(transitions_);
  return listed.end == end_of_time && !yearly_.empty() ? find_in(transitions_around(time, yearly_)) : listed;
}

} // namespace signet::bots
