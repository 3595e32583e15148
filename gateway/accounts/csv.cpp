#include "gateway/accounts/csv.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace signet::gateway {
namespace {

/// The most frequent candidate in the first line, outside quotes.
char find_separator(std::string_view text) {
  std::string unquoted;
  text.remove_prefix(std::min(text.size(), text.find_first_not_of("\r\n ")));
  for (bool is_quoted = false; const char each : text) {
    is_quoted = is_quoted != (each == '"');
    if (!is_quoted && (each == '\r' || each == '\n'))
      break;
    if (!is_quoted)
      unquoted += each;
  }
  return std::ranges::max(std::array{',', ';', '\t'}, {},
                          [&](char each) { return std::ranges::count(unquoted, each); });
}

class csv_reader {
public:
  explicit csv_reader(std::string_view text) : rest_{text}, separator_{find_separator(text)} {
    constexpr std::string_view hint = "sep="; // Excel's way to name the separator
    if (text.starts_with(hint) && text.size() > hint.size()) {
      separator_ = text[hint.size()];
      rest_.remove_prefix(hint.size() + 1);
    }
  }
  bool is_at_end() const { return rest_.empty(); }

  result<csv_row> read_row() {
    csv_row out{line_};
    for (std::string cell;;) {
      const char next = is_at_end() ? '\n' : take();
      if (next == '\n' || next == separator_) {
        out.cells.emplace_back(without_padding(std::exchange(cell, {})));
        if (next == '\n')
          return out;
      } else if (next != '"' || !without_padding(cell).empty()) {
        cell += next;
      } else if (!read_quoted(cell)) {
        return fail(ec::configuration,
                    "line " + std::to_string(out.line) + ": a quotation mark is not closed; add the missing one");
      }
    }
  }

private:
  /// Every line ending is returned as one line feed.
  char take() {
    const char next = rest_.front() == '\r' ? '\n' : rest_.front();
    rest_.remove_prefix(rest_.starts_with("\r\n") ? 2 : 1);
    line_ += next == '\n' ? 1 : 0;
    return next;
  }

  bool read_quoted(std::string& into) {
    while (!is_at_end()) {
      const char next = take();
      if (next == '"' && !rest_.starts_with('"'))
        return true;
      into += next == '"' ? take() : next;
    }
    return false;
  }

  std::string_view rest_;
  char separator_;
  std::size_t line_ = 1;
};

} // namespace

std::string_view without_padding(std::string_view text) {
  for (std::size_t before = 0; std::exchange(before, text.size()) != text.size();)
    for (const std::string_view blank : {" ", "\t", "\n", "\xC2\xA0"}) {
      text.remove_prefix(text.starts_with(blank) ? blank.size() : 0);
      text.remove_suffix(text.ends_with(blank) ? blank.size() : 0);
    }
  return text;
}

result<std::vector<csv_row>> parse_csv(std::string_view text) {
  if (text.find('\0') != std::string_view::npos)
    return fail(ec::configuration, "this is not a text file; save the spreadsheet as CSV");
  std::vector<csv_row> out;
  for (csv_reader reader{text}; !reader.is_at_end();) {
    auto row = reader.read_row();
    if (!row)
      return tl::make_unexpected(row.error());
    if (!std::ranges::all_of(row->cells, &std::string::empty))
      out.push_back(std::move(*row));
  }
  return out;
}

} // namespace signet::gateway
