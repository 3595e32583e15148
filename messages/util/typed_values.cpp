#include "messages/util/typed_values.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <cmath>
#include <optional>

namespace signet {
namespace {

struct span_unit {
  std::string_view brief, word;
  std::uint32_t seconds;
};
constexpr std::array<span_unit, 7> span_units{{{"y", "year", 365 * 86'400},
                                               {"d", "day", 86'400},
                                               {"h", "hour", 3'600},
                                               {"min", "minute", 60},
                                               {"s", "second", 1},
                                               {"w", "week", 7 * 86'400},
                                               {"mo", "month", 30 * 86'400}}};

constexpr std::array<std::pair<std::string_view, double>, 11> amount_units{{{"", 1},
                                                                            {"b", 1},
                                                                            {"k", 1e3},
                                                                            {"m", 1e6},
                                                                            {"g", 1e9},
                                                                            {"kb", 1e3},
                                                                            {"mb", 1e6},
                                                                            {"gb", 1e9},
                                                                            {"kib", 1 << 10},
                                                                            {"mib", 1 << 20},
                                                                            {"gib", 1 << 30}}};

auto refuse_value(std::string_view text, std::string_view why) {
  return fail(ec::configuration, "\"" + std::string{text} + "\" " + std::string{why});
}

std::string_view without_outer_blanks(std::string_view text) {
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(" \t\r\n")));
  return text.substr(0, text.find_last_not_of(" \t\r\n") + 1);
}

struct quantity {
  std::optional<double> count; ///< nothing: the text does not begin with a number
  std::string unit;            ///< what follows, in lower case
};

result<quantity> read_quantity(std::string_view typed) {
  auto text = without_outer_blanks(typed);
  text.remove_prefix(text.starts_with('+') ? 1 : 0);
  const auto number = text.substr(0, text.find_first_not_of("0123456789.,"));
  if (number.find(',') != std::string_view::npos)
    return refuse_value(typed, "has a comma; type a point before decimals and no separators, such as 1.5 or 1500");
  const auto point = number.find('.');
  if (point >= 1 && point <= 3 && number.size() == point + 4 && number.front() != '0')
    return refuse_value(
        typed,
        "is ambiguous, because the point may separate thousands; leave the point out, or add a 0 after the decimals");
  quantity out;
  double count = 0;
  const auto read = std::from_chars(number.begin(), number.end(), count, std::chars_format::fixed);
  if (read.ec == std::errc{} && read.ptr == number.end())
    out.count = count;
  for (const unsigned char letter : without_outer_blanks(text.substr(number.size())))
    out.unit.push_back(static_cast<char>(std::tolower(letter)));
  return out;
}

} // namespace

result<std::int64_t> read_whole_number(std::string_view text) {
  auto digits = without_outer_blanks(text);
  digits.remove_prefix(digits.starts_with('+') && !digits.starts_with("+-") ? 1 : 0);
  std::int64_t out = 0;
  const auto read = std::from_chars(digits.begin(), digits.end(), out);
  if (read.ec == std::errc::result_out_of_range)
    return refuse_value(text, "is too large");
  if (read.ec != std::errc{} || read.ptr != digits.end())
    return refuse_value(text, "is not a whole number; type digits without a unit or separators, such as 30");
  return out;
}

result<double> read_decimal(std::string_view text) {
  const auto read = read_quantity(text);
  if (!read)
    return std::unexpected(read.error());
  if (!read->count || !read->unit.empty())
    return refuse_value(text, "is not a number from 0 on; type one without a unit, such as 2 or 0.5");
  return *read->count;
}

result<std::uint64_t> read_amount(std::string_view text) {
  const auto read = read_quantity(text);
  if (!read)
    return std::unexpected(read.error());
  for (const auto& [unit, factor] : amount_units) {
    const auto amount = read->count.value_or(0) * factor;
    const bool is_whole = factor > 1 || amount == std::floor(amount);
    if (unit == read->unit && is_whole && amount >= 1 && amount < 1e18)
      return static_cast<std::uint64_t>(amount);
  }
  return refuse_value(text, "is not an amount; type a number from 1 on, such as 5000, 20MB or 1.5GiB");
}

result<std::uint32_t> read_span(std::string_view text) {
  const auto read = read_quantity(text);
  if (!read)
    return std::unexpected(read.error());
  const auto& word = read->unit;
  if (!read->count && (word == "forever" || word == "for ever"))
    return 0;
  const auto count = read->count.value_or(0);
  for (const auto& unit : span_units)
    if (const auto seconds = count * unit.seconds; seconds >= 1 && seconds <= 100.0 * span_units[0].seconds)
      if (word == unit.brief || word == unit.word || word == std::string(unit.word) + "s")
        return static_cast<std::uint32_t>(std::llround(seconds));
  return refuse_value(
      text, "is not a duration from 1s to 100y; type a number with s, min, h, d, w, mo or y, such as 30d, or forever");
}

std::string span_text(std::uint32_t seconds) {
  const auto& unit =
      *std::ranges::find_if(span_units, [&](const span_unit& each) { return seconds % each.seconds == 0; });
  return seconds == 0 ? "forever"
                      : std::to_string(seconds / unit.seconds) + " " + std::string(unit.word) +
                            (seconds == unit.seconds ? "" : "s");
}

} // namespace signet
