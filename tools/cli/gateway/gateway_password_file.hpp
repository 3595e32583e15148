#pragma once
// The CSV file of signet gateway add --passwords. Somebody may have saved it from a spreadsheet since the last import,
// so new rows follow its separator, line ending and order of columns. Existing rows keep their bytes.

#include "messages/errors.hpp"
#include "messages/util/descriptor.hpp"

#include <span>
#include <vector>

namespace signet::cli {

/// No field needs quotation marks, or can begin a formula.
struct password_row {
  std::string name, permalink, password, webhook_secret;
};

class password_file {
public:
  /// Creates it if it is missing. `planned` are the accounts that the import will add. An interrupted import may have
  /// written passwords for them without saving the accounts, so those rows are removed.
  static result<password_file> open(const std::string& path, std::span<const password_row> planned);
  static password_file standard_output() { return {}; }

  /// In a file, the rows are durable when this returns. The caller flushes standard output.
  status append(std::span<const password_row> rows);

private:
  using field = std::string password_row::*;

  /// Returns the text without the outdated rows.
  result<std::string> adopt(std::string_view text, std::span<const password_row> planned);
  std::string format(const password_row& row) const;

  std::string path_;
  descriptor file_;
  std::uint64_t size_ = 0;
  std::string preamble_ = "name,permalink,password,webhook_secret\n"; ///< what must precede the next row
  /// Null for the user's own columns.
  std::vector<field> columns_{&password_row::name, &password_row::permalink, &password_row::password,
                              &password_row::webhook_secret};
  char separator_ = ',';
  std::string line_ending_ = "\n";
};

} // namespace signet::cli
