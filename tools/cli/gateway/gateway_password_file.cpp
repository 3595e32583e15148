#include "tools/cli/gateway/gateway_password_file.hpp"

#include "gateway/accounts/csv.hpp"
#include "messages/envelope/saved_text.hpp"
#include "messages/util/bounded_input.hpp"
#include "messages/util/file_io.hpp"
#include "messages/util/sync_directory.hpp"
#include "tools/cli/client_library.hpp"

#include <fcntl.h>
#include <iostream>
#include <set>
#include <sys/stat.h>

namespace signet::cli {
namespace {

result<std::string> without_outdated_passwords(std::string_view text, const gateway::csv_table& table,
                                               std::span<const password_row> planned) {
  std::set<std::string_view> names, outdated;
  for (const auto& each : planned) {
    names.insert(each.name);
    outdated.insert(each.permalink);
  }
  const auto name = table.find_column("name").value_or(0);
  const auto permalink = table.find_column("permalink");
  std::string out;
  std::size_t copied = 0;
  for (const auto& row : table.rows) {
    // Without a permalink, the row may belong to the account of another gateway.
    if (!permalink && names.contains(row.cell(name)))
      return fail(ec::configuration, "line " + std::to_string(row.line) + " has a password for " +
                                         std::string{row.cell(name)} + ", which is not an account; delete the row");
    // A spreadsheet may have changed the name, as from 007 to 7.
    if (permalink && outdated.contains(row.cell(*permalink))) {
      out += text.substr(copied, row.begin - copied);
      copied = row.end;
    }
  }
  return out.append(text.substr(copied));
}

} // namespace

result<std::string> password_file::adopt(std::string_view text, std::span<const password_row> planned) {
  if (as_text(without_utf8_mark(as_bytes(text))).find_first_not_of(" \t\r\n") == std::string_view::npos)
    return std::string{};
  const auto table = gateway::parse_csv(text, "name");
  if (!table)
    return std::unexpected(table.error());
  const bool has_webhooks = !std::ranges::all_of(planned, &std::string::empty, &password_row::webhook_secret);
  columns_.assign(table->headings.cells.size(), nullptr);
  for (const auto& [heading, content, is_needed] : {std::tuple{"name", &password_row::name, true},
                                                    {"permalink", &password_row::permalink, false},
                                                    {"password", &password_row::password, true},
                                                    {"webhook_secret", &password_row::webhook_secret, has_webhooks}}) {
    if (const auto column = table->find_column(heading))
      columns_[*column] = content;
    else if (is_needed)
      return fail(ec::configuration, "line " + std::to_string(table->headings.line) + " has no column \"" + heading +
                                         "\"; add it, or name a new file with --passwords");
  }
  separator_ = table->separator;
  const auto headings = text.substr(0, table->headings.end);
  line_ending_ = headings.ends_with("\r\n") ? "\r\n" : headings.ends_with('\r') ? "\r" : "\n";
  auto kept = without_outdated_passwords(text, *table, planned);
  preamble_ = kept && !kept->ends_with('\n') && !kept->ends_with('\r') ? line_ending_ : "";
  return kept;
}

result<password_file> password_file::open(const std::string& path, std::span<const password_row> planned) {
  constexpr std::size_t file_bytes_max = 256U << 20;
  password_file out;
  out.path_ = path;
  const auto open_file = [&] { return descriptor{::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600)}; };
  out.file_ = open_file();
  struct stat about {};
  if (!out.file_ || ::fstat(out.file_.get(), &about) != 0)
    return fail_with_errno("cannot open " + path, errno);
  if (!S_ISREG(about.st_mode))
    return fail(ec::configuration, path + " is not a regular file; leave out --passwords to print the passwords");
  const auto content = read_to_end(out.file_.get(), path, file_bytes_max);
  if (!content)
    return std::unexpected(content.error());
  const auto kept = out.adopt(as_text(*content), planned);
  if (!kept)
    return fail(kept.error(), path + ": " + kept.error().context);
  std::error_code failed;
  const auto target = std::filesystem::canonical(path, failed);
  if (failed)
    return fail_with_errno("cannot open " + path, failed.value());
  if (*kept != as_text(*content)) {
    if (auto written = write_file(target, as_bytes(*kept), true); !written)
      return std::unexpected(written.error());
    out.file_ = open_file();
    if (!out.file_)
      return fail_with_errno("cannot open " + path, errno);
  } else if ((about.st_mode & S_IRWXO) != 0 && ::fchmod(out.file_.get(), about.st_mode & S_IRWXU) != 0) {
    // A spreadsheet saves a new file, which everybody may read.
    print_warning("warning: other users can read " + path + ", and its mode cannot be changed");
  }
  out.size_ = kept->size();
  return sync_directory(target.parent_path()).transform([&] { return std::move(out); });
}

std::string password_file::format(const password_row& row) const {
  std::string out;
  for (const auto column : columns_)
    out.append(column != nullptr ? row.*column : "").push_back(separator_);
  out.pop_back();
  return out + line_ending_;
}

status password_file::append(std::span<const password_row> rows) {
  auto text = std::exchange(preamble_, {});
  for (const auto& each : rows)
    text += format(each);
  if (!file_) {
    std::cout << text;
    return {};
  }
  return write_exactly(file_, std::exchange(size_, size_ + text.size()), as_bytes(text)).and_then([&] {
    return ::fsync(file_.get()) == 0 ? status{} : fail_with_errno("cannot write " + path_, errno);
  });
}

} // namespace signet::cli
