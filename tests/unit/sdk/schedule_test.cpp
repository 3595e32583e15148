// The times of recurring timers.
#include "schedule.hpp"
#include "tests/support/scratch_directory.hpp"
#include "time_zone.hpp"

#include <boost/test/unit_test.hpp>
#include <ctime>
#include <fstream>
#include <nlohmann/json.hpp>
#include <random>
#include <set>

using namespace signet;
using namespace signet::bots;

namespace {

wall_ms at_second(std::time_t time) { return wall_ms{static_cast<std::uint64_t>(time) * 1000}; }

std::time_t utc(const std::string& text) {
  std::tm fields{};
  BOOST_REQUIRE(::strptime(text.c_str(), "%Y-%m-%dT%H:%M:%SZ", &fields) != nullptr);
  return ::timegm(&fields);
}

nlohmann::json shared_cases(const char* list) {
  return nlohmann::json::parse(std::ifstream{SIGNET_SOURCE_DIR "/tests/vectors/schedules.json"}).at(list);
}

recurrence rule_of(const nlohmann::json& entry) {
  return {entry.value("every_ms", std::uint64_t{0}), entry.value("cron", ""), entry.value("zone", "")};
}

std::string error_of(const recurrence& rule, wall_ms now = wall_ms{1}) {
  try {
    next_run(rule, now, now);
  } catch (const std::invalid_argument& error) {
    return error.what();
  }
  return "";
}

/// The C library's view of a zone, which shares no code with time_zone.
struct libc_zone {
  explicit libc_zone(const std::string& name) {
    ::setenv("TZ", name.c_str(), 1);
    ::tzset();
  }
  libc_zone(const libc_zone&) = delete;
  libc_zone& operator=(const libc_zone&) = delete;
  ~libc_zone() {
    ::unsetenv("TZ");
    ::tzset();
  }
  std::time_t offset(std::time_t time) const {
    std::tm fields{};
    return ::localtime_r(&time, &fields)->tm_gmtoff;
  }
};

/// A random field of a cron rule, and the values that it allows.
struct random_field {
  std::string text;
  std::set<int> values;

  random_field(std::mt19937& random, int least, int most) {
    const auto between = [&](int low, int high) { return std::uniform_int_distribution{low, high}(random); };
    for (int items = between(1, 2); items > 0; --items) {
      const bool is_star = between(0, 2) == 0;
      const int first = is_star ? least : between(least, most), last = is_star ? most : between(first, most);
      const int step = between(1, 3);
      text += text.empty() ? "" : ",";
      text += (is_star ? "*" : std::to_string(first) + "-" + std::to_string(last)) + "/" + std::to_string(step);
      for (int value = first; value <= last; value += step)
        values.insert(value);
    }
  }
};

struct random_rule {
  random_field minute, hour, day, weekday;

  explicit random_rule(std::mt19937& random)
      : minute{random, 0, 59}, hour{random, 0, 23}, day{random, 1, 31}, weekday{random, 0, 6} {}

  std::string text() const { return minute.text + " " + hour.text + " " + day.text + " * " + weekday.text; }

  bool matches(std::time_t local) const {
    std::tm fields{};
    ::gmtime_r(&local, &fields);
    const bool is_day = day.values.contains(fields.tm_mday), is_weekday = weekday.values.contains(fields.tm_wday);
    return minute.values.contains(fields.tm_min) && hour.values.contains(fields.tm_hour) &&
           (day.text[0] == '*' || weekday.text[0] == '*' ? is_day && is_weekday : is_day || is_weekday);
  }

  /// Looks at the clock every minute. No change of the offset may be in effect at `from`.
  std::vector<std::time_t> runs_between(const libc_zone& zone, std::time_t from, std::time_t until) const {
    std::vector<std::time_t> runs;
    for (auto time = from + 60, seen = from + zone.offset(from); time <= until; time += 60) {
      const auto local = time + zone.offset(time);
      bool has_reached_match = false;
      for (; seen < local; seen += 60)
        has_reached_match = has_reached_match || matches(seen + 60);
      if (hour.text[0] == '*' ? matches(local) : has_reached_match)
        runs.push_back(time);
    }
    return runs;
  }
};

} // namespace

BOOST_AUTO_TEST_SUITE(schedules)

BOOST_AUTO_TEST_CASE(the_shared_cases_run_at_their_times) {
  for (const auto& entry : shared_cases("schedules")) {
    auto now = at_second(utc(entry.at("now")));
    auto previous = entry.contains("previous") ? at_second(utc(entry.at("previous"))) : now;
    for (const auto& run : entry.at("runs")) {
      previous = now = next_run(rule_of(entry), previous, now);
      BOOST_TEST(value(now) == value(at_second(utc(run))), entry.at("name") << " must run at " << run);
    }
  }
}

BOOST_AUTO_TEST_CASE(the_shared_invalid_rules_are_refused) {
  for (const auto& entry : shared_cases("invalid"))
    BOOST_TEST(!error_of(rule_of(entry)).empty(), entry << " must be refused");
}

BOOST_AUTO_TEST_CASE(an_error_names_the_input_and_the_problem) {
  BOOST_TEST(error_of({.cron = "0 24 * * *"}) ==
             R"(invalid cron rule "0 24 * * *": the hour must be from 0 to 23, not "24")");
  BOOST_TEST(error_of({.cron = "0 0 30 2 *"}) == R"(invalid cron rule "0 0 30 2 *": it never matches)");
  BOOST_TEST(error_of({.cron = "@daily", .zone = "Europe/Bonn"}).starts_with(R"(unknown time zone "Europe/Bonn")"));
  BOOST_TEST(error_of({.cron = "0 0 * * \xff"}).ends_with("printable ASCII characters"));
}

BOOST_AUTO_TEST_CASE(a_zone_without_a_file_is_found_through_its_link) {
  const testing::scratch_directory scratch;
  const auto directory = scratch.path().string();
  std::filesystem::copy_file("/usr/share/zoneinfo/Asia/Kolkata", directory + "/Current");
  std::ofstream{directory + "/tzdata.zi"} << "L Missing Former_Name\nL Current Former\n";
  BOOST_TEST(time_zone::load("Former", directory).period_at(0).offset == 330 * 60);
  for (const char* name : {"Former_Name", "Name", "Form"})
    BOOST_CHECK_THROW(time_zone::load(name, directory), std::invalid_argument);
}

BOOST_AUTO_TEST_CASE(a_zone_name_is_never_a_path_of_its_own) {
  using namespace std::string_literals;
  for (const auto& name : {"../zoneinfo/UTC"s, "/usr/share/zoneinfo/UTC"s, "Etc//UTC"s, "Etc/UTC/"s, "Etc/UTC\0x"s})
    BOOST_TEST(error_of({.cron = "@daily", .zone = name}).starts_with("invalid time zone name"));
  for (const auto* name : {"Etc/GMT+12", "America/Port-au-Prince", "America/Argentina/Buenos_Aires", ""})
    BOOST_TEST(error_of({.cron = "@daily", .zone = name}) == "");
}

BOOST_AUTO_TEST_CASE(a_rule_whose_every_time_is_skipped_never_matches) {
  // Cuba skips the hour after midnight on the second Sunday of March.
  BOOST_TEST(error_of({.cron = "0 */24 8-14 3 */7", .zone = "America/Havana"}, at_second(utc("2027-01-01T00:00:00Z")))
                 .ends_with("it never matches"));
}

BOOST_AUTO_TEST_CASE(extreme_numbers_do_not_overflow) {
  BOOST_TEST(!error_of({.every_ms = UINT64_MAX}).empty());
  BOOST_TEST(!error_of({.every_ms = 1000}, wall_ms{UINT64_MAX}).empty());
  BOOST_TEST(!error_of({.cron = "*/4294967297 * * * *"}).empty());
}

BOOST_AUTO_TEST_CASE(a_run_does_not_repeat_if_its_turn_has_an_earlier_time) {
  BOOST_TEST(value(next_run({.every_ms = 1000}, wall_ms{60'000}, wall_ms{59'990})) == 61'000u);
  BOOST_TEST(value(next_run({.cron = "* * * * *"}, wall_ms{60'000}, wall_ms{59'990})) == 120'000u);
}

BOOST_AUTO_TEST_CASE(every_installed_zone_agrees_with_the_c_library) {
  std::ifstream index{"/usr/share/zoneinfo/tzdata.zi"};
  std::size_t zones = 0;
  for (std::string line; std::getline(index, line);) {
    if (!line.starts_with("Z "))
      continue;
    const auto name = line.substr(2, line.find(' ', 2) - 2);
    const libc_zone expected{name};
    const auto zone = time_zone::load(name);
    // After 2037, a file has a yearly rule in place of a list.
    for (auto time = utc("2024-01-01T00:00:00Z"), last = utc("2060-01-01T00:00:00Z"); time < last;) {
      const auto [offset, end] = zone.period_at(time);
      if (end <= time || offset != expected.offset(time) || offset != expected.offset(std::min(end, last) - 1))
        BOOST_FAIL(name << " differs in the period from " << time);
      time = end;
    }
    ++zones;
  }
  BOOST_TEST(zones > 300u);
}

BOOST_AUTO_TEST_CASE(an_updated_zone_takes_effect_and_a_damaged_or_deleted_one_stays_in_use) {
  const testing::scratch_directory scratch;
  const auto file = scratch.path() / "Zone";
  auto modified = std::filesystem::file_time_type::clock::now();
  const auto offset_with = [&](const std::string& source) {
    std::filesystem::remove(file);
    if (!source.empty()) {
      std::filesystem::copy_file("/usr/share/zoneinfo/" + source, file);
      last_write_time(file, modified += std::chrono::seconds{1});
    }
    return time_zone::load("Zone", scratch.path()).period_at(0).offset / 60;
  };
  BOOST_CHECK_THROW(offset_with("tzdata.zi"), std::invalid_argument);
  BOOST_TEST(offset_with("Asia/Kolkata") == 330);
  for (const auto* source : {"Asia/Tokyo", "tzdata.zi", ""})
    BOOST_TEST(offset_with(source) == 540);
}

BOOST_AUTO_TEST_CASE(a_program_accepts_the_schedules_that_a_node_does) {
  for (const auto& entry : shared_cases("schedules"))
    BOOST_CHECK_NO_THROW(check_schedule(rule_of(entry), at_second(utc("2024-01-01T00:00:00Z"))));
  for (const auto& entry : shared_cases("invalid"))
    BOOST_CHECK_THROW(check_schedule(rule_of(entry), wall_ms{1}), std::invalid_argument);
}

BOOST_AUTO_TEST_CASE(random_rules_agree_with_a_search_of_every_minute) {
  constexpr std::array zones{"Europe/Berlin",    "America/New_York", "Australia/Lord_Howe",
                             "America/Havana",   "Europe/Dublin",    "Antarctica/Troll",
                             "America/Santiago", "America/Nuuk",     "Pacific/Chatham"};
  constexpr std::time_t day = std::time_t{24} * 3600;
  std::mt19937 random{32};
  std::size_t checked = 0;
  for (int round = 0; round < 150; ++round) {
    const auto* name = zones.at(random() % zones.size());
    const libc_zone zone{name};
    auto change = utc("2026-01-01T00:00:00Z") + static_cast<std::time_t>(random() % 15'000) * day;
    for (const auto last = change + 366 * day; change < last && zone.offset(change) == zone.offset(change + day);)
      change += day;
    const random_rule rule{random};
    const auto runs = rule.runs_between(zone, change - day, change + 2 * day);
    // Every run is the answer for the start of its gap, and for a random moment within the gap.
    auto before = change - day;
    for (const auto run : runs) {
      for (const auto now : {value(at_second(before)), value(at_second(before)) + random() % ((run - before) * 1000)})
        if (next_run({.cron = rule.text(), .zone = name}, wall_ms{now}, wall_ms{now}) != at_second(run))
          BOOST_FAIL(rule.text() << " in " << name << " after " << now << " ms must run at " << run << " s");
      before = run;
      ++checked;
    }
  }
  BOOST_TEST(checked > 1000u);
}

BOOST_AUTO_TEST_SUITE_END()
