#pragma once
// Reads a table as spreadsheets save it: RFC 4180, with commas, semicolons or tabs, and any line ending.

#include "messages/errors.hpp"

#include <vector>

namespace signet::gateway {

struct csv_row {
  std::size_t line = 0;             ///< on which it starts
  std::vector<std::string> cells{}; ///< without the white space around them
};

/// `text` is UTF-8. Rows without any text are left out. configuration: names the line.
result<std::vector<csv_row>> parse_csv(std::string_view text);
/// Also without no-break spaces, which text pasted into a spreadsheet often has.
std::string_view without_padding(std::string_view text);

} // namespace signet::gateway
