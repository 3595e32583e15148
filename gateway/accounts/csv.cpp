#include "gateway/accounts/csv.hpp"

#include "messages/envelope/saved_text.hpp"
#include "net/download_rules.hpp"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <utility>

namespace signet::gateway {
namespace {

constexpr std::size_t csv_columns_max = 16'384, csv_cells_max = 4'000'000, csv_title_rows_max = 50;

std::unexpected<error> refuse_csv_line(ec code, std::size_t line, const std::string& why) {
  return fail(code, "line " + std::to_string(line) + ": " + why);
}

/// ="007" is how exports keep a spreadsheet from reading text as a number.
std::string_view without_text_formula(std::string_view cell) {
  const bool is_formula = cell.starts_with("=\"") && cell.find('"', 2) == cell.size() - 1;
  return is_formula ? cell.substr(2, cell.size() - 3) : cell;
}

class csv_reader {
public:
  csv_reader(std::string_view text, char separator)
      : size_{text.size()}, rest_{as_text(without_utf8_mark(as_bytes(text)))}, separator_{separator} {
    constexpr std::string_view hint = "sep="; // Excel's way to name the separator
    if (rest_.starts_with(hint) && rest_.size() > hint.size()) {
      separator_ = rest_[hint.size()];
      rest_.remove_prefix(hint.size() + 1);
    }
  }
  char separator() const { return separator_; }

  /// The next row that has any text. At the end, it has no cells.
  result<csv_row> read_filled_row() {
    result<csv_row> out;
    while (out && out->cells.empty() && !rest_.empty())
      out = read_row();
    return out;
  }

private:
  result<csv_row> read_row() {
    csv_row out{.line = line_, .begin = size_ - rest_.size()};
    std::size_t column = 0;
    for (std::string cell;;) {
      const char next = rest_.empty() ? '\n' : take();
      if (next == '\n' || next == separator_) {
        if (++column > csv_columns_max)
          return refuse_csv_line(ec::too_large, out.line,
                                 "a row may have at most " + std::to_string(csv_columns_max) + " cells");
        if (const auto text = without_text_formula(without_padding(cell)); !text.empty()) {
          out.cells.resize(column);
          out.cells.back() = text;
        }
        cell.clear();
        out.end = size_ - rest_.size();
        if (next == '\n')
          return out;
      } else if (next != '"' || !is_blank(cell)) {
        cell += next;
      } else if (cell.clear(); !read_quoted(cell)) {
        return refuse_csv_line(ec::configuration, out.line, "a quotation mark is not closed; add the missing one");
      }
    }
  }

  /// A cell of many blanks and quotation marks must not take quadratic time.
  static bool is_blank(const std::string& cell) {
    constexpr std::size_t padding_bytes_max = 256;
    return cell.size() <= padding_bytes_max && without_padding(cell).empty();
  }

  /// Every line ending is returned as one line feed.
  char take() {
    const char next = rest_.front() == '\r' ? '\n' : rest_.front();
    rest_.remove_prefix(rest_.starts_with("\r\n") ? 2 : 1);
    line_ += next == '\n' ? 1 : 0;
    return next;
  }

  bool read_quoted(std::string& into) {
    while (!rest_.empty()) {
      const char next = take();
      if (next == '"' && !rest_.starts_with('"'))
        return true;
      into += next == '"' ? take() : next;
    }
    return false;
  }

  std::size_t size_;
  std::string_view rest_;
  char separator_;
  std::size_t line_ = 1;
};

/// The table without its rows, at which `from` then is. not_found: no row has the heading with this separator.
result<csv_table> read_csv_headings(csv_reader& from, std::string_view key_heading) {
  csv_table out{.separator = from.separator()};
  while (out.titles.size() <= csv_title_rows_max) {
    auto row = from.read_filled_row();
    if (!row)
      return std::unexpected(row.error());
    if (row->cells.empty())
      break;
    out.headings = std::move(*row);
    if (out.find_column(key_heading))
      return out;
    out.titles.push_back(out.headings);
  }
  return fail(ec::not_found);
}

result<csv_table> read_csv_rows(csv_reader& from, csv_table table, std::string_view key_heading) {
  const auto key = table.find_column(key_heading).value_or(0);
  for (std::size_t cells = 0;;) {
    auto row = from.read_filled_row();
    if (!row)
      return std::unexpected(row.error());
    if (row->cells.empty())
      return table;
    cells += row->cells.size();
    if (cells > csv_cells_max)
      return refuse_csv_line(ec::too_large, row->line,
                             "a file may have at most " + std::to_string(csv_cells_max) + " cells; split it");
    if (normalized_heading(row->cell(key)) != normalized_heading(key_heading))
      table.rows.push_back(std::move(*row));
    else if (row->cells != table.headings.cells)
      return refuse_csv_line(ec::configuration, row->line,
                             "this row names other columns than line " + std::to_string(table.headings.line) +
                                 "; keep one table in a file");
  }
}

} // namespace

std::optional<std::size_t> csv_table::find_column(std::string_view heading) const {
  const auto found = std::ranges::find(headings.cells, normalized_heading(heading), normalized_heading);
  if (found == headings.cells.end())
    return std::nullopt;
  return static_cast<std::size_t>(found - headings.cells.begin());
}

std::string normalized_heading(std::string_view heading) {
  auto out = ascii_lowercase(std::string{heading});
  std::erase_if(out, [](char each) { return each == ' ' || each == '-' || each == '_'; });
  return out;
}

std::optional<std::uint32_t> read_whole_cell(std::string cell) {
  std::ranges::replace(cell, ',', '.');
  const auto point = cell.find('.');
  if (point <= 3 && cell.size() == point + 4 && cell.find_first_of("eE") == std::string::npos)
    return std::nullopt;
  double number = 0;
  const auto [end, problem] = std::from_chars(cell.data(), cell.data() + cell.size(), number);
  if (problem != std::errc{} || end != cell.data() + cell.size() || number != std::floor(number) || number < 0 ||
      number > UINT32_MAX)
    return std::nullopt;
  return static_cast<std::uint32_t>(number);
}

std::string_view without_padding(std::string_view text) {
  for (std::size_t before = 0; std::exchange(before, text.size()) != text.size();)
    for (const std::string_view blank : {" ", "\t", "\n", "\xC2\xA0"}) {
      text.remove_prefix(text.starts_with(blank) ? blank.size() : 0);
      text.remove_suffix(text.ends_with(blank) ? blank.size() : 0);
    }
  return text;
}

result<csv_table> parse_csv(std::string_view text, std::string_view key_heading) {
  if (text.find('\0') != std::string_view::npos)
    return fail(ec::configuration, "this is not a text file in UTF-8; save the spreadsheet as CSV UTF-8");
  error problem{ec::configuration, "no row names the columns; add a first row in which one of them is \"" +
                                       std::string{key_heading} + "\""};
  for (const char separator : {',', ';', '\t', '|'}) {
    csv_reader reader{text, separator};
    auto table = read_csv_headings(reader, key_heading);
    if (table)
      return read_csv_rows(reader, std::move(*table), key_heading);
    if (table.error().code != ec::not_found)
      problem = table.error();
  }
  return std::unexpected(problem);
}

} // namespace signet::gateway
