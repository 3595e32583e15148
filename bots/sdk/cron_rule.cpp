#include "cron_rule.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <stdexcept>
#include <string>
#include <vector>

namespace signet::bots {
namespace {

constexpr std::size_t cron_text_max = 256;

struct cron_field {
  std::string_view title;
  unsigned least, most;
  std::string_view names{}; ///< Three letters for each value, from `least` on.
};
constexpr cron_field minute_field{"minute", 0, 59}, hour_field{"hour", 0, 23}, day_field{"day of the month", 1, 31},
    month_field{"month", 1, 12, "janfebmaraprmayjunjulaugsepoctnovdec"},
    weekday_field{"day of the week", 0, 7, "sunmontuewedthufrisat"};

constexpr std::array<std::pair<std::string_view, std::string_view>, 5> cron_shorthands{{{"@hourly", "0 * * * *"},
                                                                                        {"@daily", "0 0 * * *"},
                                                                                        {"@weekly", "0 0 * * 0"},
                                                                                        {"@monthly", "0 0 1 * *"},
                                                                                        {"@yearly", "0 0 1 1 *"}}};

std::vector<std::string_view> split_at(char separator, std::string_view text) {
  std::vector<std::string_view> parts;
  for (std::size_t start = 0; start <= text.size(); start += parts.back().size() + 1)
    parts.push_back(text.substr(start, text.find(separator, start) - start));
  return parts;
}

std::optional<unsigned> whole_number(std::string_view text) {
  unsigned value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  return error == std::errc{} && end == text.data() + text.size() ? std::optional{value} : std::nullopt;
}

class cron_parser {
public:
  explicit cron_parser(std::string_view text) : text_(text) {}

  cron_rule parse() const {
    std::string normal{text_};
    for (char& letter : normal)
      letter = letter == '\t' ? ' ' : letter >= 'A' && letter <= 'Z' ? static_cast<char>(letter - 'A' + 'a') : letter;
    auto fields = split_at(' ', normal);
    std::erase(fields, std::string_view{});
    for (const auto& [name, meaning] : cron_shorthands)
      if (fields.size() == 1 && fields.front() == name)
        fields = split_at(' ', meaning);
    if (fields.size() != 5)
      fail("write five fields (minute, hour, day of the month, month, day of the week), or one of @hourly, @daily, "
           "@weekly, @monthly and @yearly");
    cron_rule rule{.minutes = values_of(fields[0], minute_field),
                   .hours = values_of(fields[1], hour_field),
                   .days = values_of(fields[2], day_field),
                   .months = values_of(fields[3], month_field),
                   .weekdays = values_of(fields[4], weekday_field),
                   .either_day = !fields[2].starts_with('*') && !fields[4].starts_with('*'),
                   .follows_clock = fields[1].starts_with('*')};
    rule.weekdays[0] = rule.weekdays[0] || rule.weekdays[7];
    return rule;
  }

private:
  [[noreturn]] void fail(const std::string& reason) const {
    throw std::invalid_argument{"invalid cron rule \"" + std::string{text_} + "\": " + reason};
  }

  unsigned value_of(std::string_view word, const cron_field& field) const {
    for (unsigned index = 0; index < field.names.size() / 3; ++index)
      if (word == field.names.substr(std::size_t{index} * 3, 3))
        return field.least + index;
    const auto value = whole_number(word);
    if (!value || *value < field.least || *value > field.most)
      fail("the " + std::string{field.title} + " must be from " + std::to_string(field.least) + " to " +
           std::to_string(field.most) + ", not \"" + std::string{word} + "\"");
    return *value;
  }

  std::pair<unsigned, unsigned> range_of(std::string_view range, const cron_field& field) const {
    if (range == "*")
      return {field.least, field.most};
    const auto dash = range.find('-');
    const auto first = value_of(range.substr(0, dash), field);
    auto last = dash == std::string_view::npos ? first : value_of(range.substr(dash + 1), field);
    if (&field == &weekday_field && last == 0 && first > 0) // Sunday also ends the week
      last = field.most;
    if (last < first)
      fail("the range \"" + std::string{range} + "\" ends before it starts; write it as a list");
    return {first, last};
  }

  cron_rule::values values_of(std::string_view list, const cron_field& field) const {
    cron_rule::values values;
    for (const auto item : split_at(',', list)) {
      const auto slash = item.find('/');
      const auto range = item.substr(0, slash);
      const auto [first, last] = range_of(range, field);
      const bool has_step = slash != std::string_view::npos;
      const auto step = has_step ? whole_number(item.substr(slash + 1)).value_or(0) : 1;
      if (has_step && range.find_first_of("*-") == std::string_view::npos)
        fail("the step in \"" + std::string{item} + "\" must follow * or a range");
      // "*/90" would run every hour, which is not what its author means.
      if (step == 0 || step > field.most + 1)
        fail("the step in \"" + std::string{item} + "\" must be from 1 to " + std::to_string(field.most + 1));
      for (auto value = first; value <= last; value += step)
        values.set(value);
    }
    return values;
  }

  std::string_view text_;
};

} // namespace

cron_rule cron_rule::parse(std::string_view text) {
  // Errors quote the rule, and must be valid UTF-8 of a bounded size.
  const auto is_printable = [](char letter) { return letter == '\t' || (letter >= ' ' && letter <= '~'); };
  if (text.size() > cron_text_max || !std::ranges::all_of(text, is_printable))
    throw std::invalid_argument{"invalid cron rule: use at most " + std::to_string(cron_text_max) +
                                " printable ASCII characters"};
  return cron_parser{text}.parse();
}

std::optional<std::int64_t> cron_rule::first_match(std::int64_t from, std::int64_t until) const {
  namespace chrono = std::chrono;
  const chrono::sys_seconds end{chrono::seconds{until}};
  chrono::sys_seconds time = chrono::ceil<chrono::minutes>(chrono::sys_seconds{chrono::seconds{from}});
  while (time < end) {
    const auto midnight = chrono::floor<chrono::days>(time);
    const chrono::year_month_day date{midnight};
    const chrono::hh_mm_ss clock{time - midnight};
    const bool is_day = days[unsigned{date.day()}], is_weekday = weekdays[chrono::weekday{midnight}.c_encoding()];
    if (!months[unsigned{date.month()}])
      time = chrono::sys_days{date.year() / date.month() / chrono::last} + chrono::days{1};
    else if (!(either_day ? is_day || is_weekday : is_day && is_weekday))
      time = midnight + chrono::days{1};
    else if (!hours[static_cast<std::size_t>(clock.hours().count())])
      time = midnight + clock.hours() + chrono::hours{1};
    else if (!minutes[static_cast<std::size_t>(clock.minutes().count())])
      time += chrono::minutes{1};
    else
      return time.time_since_epoch().count();
  }
  return std::nullopt;
}

} // namespace signet::bots
