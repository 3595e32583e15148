#pragma once
// Reads a table as spreadsheets save it: RFC 4180, with commas, semicolons, tabs or vertical bars, any line ending, and
// title rows above the names of the columns.

#include "messages/errors.hpp"

#include <optional>
#include <vector>

namespace signet::gateway {

struct csv_row {
  std::size_t line = 0;             ///< on which it starts
  std::size_t begin = 0, end = 0;   ///< its bytes in the text, with the line ending
  std::vector<std::string> cells{}; ///< without the white space around them, and without empty ones at the end

  /// Empty if the row is shorter.
  std::string_view cell(std::size_t column) const { return column < cells.size() ? cells[column] : std::string_view{}; }
};

/// Rows without any text are left out, and so are repetitions of the headings.
struct csv_table {
  char separator = ',';
  std::vector<csv_row> titles{};
  csv_row headings{};
  std::vector<csv_row> rows{};

  std::optional<std::size_t> find_column(std::string_view heading) const;
};

/// The headings are the first row that has the cell `key_heading`. `text` is in any superset of ASCII, and may begin
/// with a byte order mark. configuration or too_large: names the line.
result<csv_table> parse_csv(std::string_view text, std::string_view key_heading);
/// In lower case, and without spaces, hyphens and underscores.
std::string normalized_heading(std::string_view heading);
/// A whole number, also as 2000.0, 2000,00 or 2E+03. Nothing for 2.000 and 2,000, which may be two or two thousand.
std::optional<std::uint32_t> read_whole_cell(std::string cell);
/// Also without no-break spaces, which text pasted into a spreadsheet often has.
std::string_view without_padding(std::string_view text);

} // namespace signet::gateway
