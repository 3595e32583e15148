#include "tools/cli/gateway/gateway_device_file.hpp"

#include "gateway/accounts/csv.hpp"
#include "gateway/accounts/presets.hpp"
#include "net/download_rules.hpp"

namespace signet::cli {
namespace {

using cell_reader = status (*)(const std::string& cell, device_row& into);

/// Topics can contain spaces and commas, so only line breaks separate their values.
template <std::vector<std::string> account_flags::*List, bool HoldsTopics>
status read_list_cell(const std::string& cell, device_row& into) {
  for (std::string_view rest = cell; !rest.empty();) {
    const auto part = rest.substr(0, rest.find_first_of(HoldsTopics ? "\n" : "\n ,;"));
    rest.remove_prefix(std::min(rest.size(), part.size() + 1));
    if (const auto text = gateway::without_padding(part); !text.empty())
      (into.flags.*List).emplace_back(text);
  }
  return {};
}

status read_name_cell(const std::string& cell, device_row& into) {
  into.name = cell;
  const bool is_decimal = cell.ends_with(".0") && cell.find_first_not_of("0123456789") == cell.size() - 2;
  if (is_decimal || cell.find("E+") != std::string::npos)
    return fail(ec::configuration, "the spreadsheet has rounded or reformatted the name " + harmless(cell) +
                                       "; format the column as text, and enter the names again");
  return {};
}

status read_preset_cell(const std::string& cell, device_row& into) {
  into.flags.preset = ascii_lowercase(cell);
  if (std::ranges::count(gateway::preset_names(), into.flags.preset) > 0)
    return {};
  return fail(ec::configuration, "preset must be tasmota, esphome or zigbee2mqtt, not \"" + harmless(cell) + "\"");
}

status read_privacy_cell(const std::string& cell, device_row& into) {
  into.flags.privacy = ascii_lowercase(cell);
  return {};
}

status read_webhook_cell(const std::string& cell, device_row& into) {
  into.flags.webhook = cell;
  return {};
}

result<bool> read_yes_or_no(const std::string& column, const std::string& cell) {
  const auto word = ascii_lowercase(cell);
  const auto number = gateway::read_whole_cell(cell);
  if (word == "yes" || word == "true" || word == "y" || number == 1U)
    return true;
  if (word == "no" || word == "false" || word == "n" || number == 0U)
    return false;
  return fail(ec::configuration, column + " must be yes or no, not \"" + harmless(cell) + "\"");
}

status read_at_most_once_cell(const std::string& cell, device_row& into) {
  return read_yes_or_no("at-most-once", cell).transform([&](bool is_wanted) {
    into.flags.at_most_once = is_wanted;
    into.flags.declines_at_most_once = !is_wanted;
  });
}

status read_callbacks_cell(const std::string& cell, device_row& into) {
  return read_yes_or_no("callbacks", cell).transform([&](bool is_wanted) { into.flags.callbacks = is_wanted; });
}

status read_max_delivery_cell(const std::string& cell, device_row& into) {
  into.flags.max_delivery_bytes = gateway::read_whole_cell(cell);
  if (into.flags.max_delivery_bytes)
    return {};
  return fail(ec::configuration, "max-delivery must be a whole number of bytes without thousands separators, not \"" +
                                     harmless(cell) + "\"");
}

/// Null: it is not a column of an account.
cell_reader find_cell_reader(const std::string& heading) {
  static const std::map<std::string, cell_reader> all{
      {"name", read_name_cell},
      {"allow", read_list_cell<&account_flags::allow, false>},
      {"send", read_list_cell<&account_flags::send, true>},
      {"receive", read_list_cell<&account_flags::receive, true>},
      {"ignore", read_list_cell<&account_flags::ignore, true>},
      {"publish", read_list_cell<&account_flags::publish, true>},
      {"subscribe", read_list_cell<&account_flags::subscribe, true>},
      {"route", read_list_cell<&account_flags::routes, true>},
      {"publisher", read_list_cell<&account_flags::publishers, false>},
      {"preset", read_preset_cell},
      {"privacy", read_privacy_cell},
      {"atmostonce", read_at_most_once_cell},
      {"callbacks", read_callbacks_cell},
      {"maxdelivery", read_max_delivery_cell},
      {"webhook", read_webhook_cell},
      {"webhookaddress", read_list_cell<&account_flags::webhook_addresses, false>},
  };
  const auto name = gateway::normalized_heading(heading);
  return all.contains(name) ? all.at(name) : nullptr;
}

result<std::vector<cell_reader>> read_headings(const gateway::csv_table& table) {
  const auto& headings = table.headings.cells;
  std::vector<cell_reader> out;
  std::ranges::transform(headings, std::back_inserter(out), find_cell_reader);
  if (std::ranges::count(out, &read_name_cell) != 1)
    return fail(ec::configuration, "line " + std::to_string(table.headings.line) + ": only one column may be \"name\"");
  for (const auto& title : table.titles)
    print_warning("line " + std::to_string(title.line) + " is above the names of the columns, and is not used");
  for (std::size_t i = 0; i < out.size(); ++i)
    if (out[i] == nullptr && !headings[i].empty())
      print_warning("the column \"" + harmless(headings[i]) + "\" is not a setting of an account, and is not used");
  return out;
}

bool is_totals_label(const std::string& name) {
  constexpr std::array labels{"total", "totals", "grandtotal", "sum"};
  return std::ranges::count(labels, gateway::normalized_heading(name)) > 0;
}

status read_cells(const gateway::csv_row& row, const std::vector<cell_reader>& columns, device_row& into) {
  status done;
  for (std::size_t i = 0; done && i < row.cells.size(); ++i) {
    if (row.cells[i].empty())
      continue;
    if (i >= columns.size())
      return fail(ec::configuration, "this row has more cells than there are columns; name each column, and put "
                                     "quotation marks around a cell that contains the separator");
    done = columns[i] != nullptr ? columns[i](row.cells[i], into) : status{};
  }
  return done;
}

} // namespace

error at_place(const std::string& place, error problem) {
  problem.context = place + ": " + problem.context;
  return problem;
}

result<std::vector<device_row>> read_device_file(const std::string& file, const account_flags& defaults) {
  const auto text = read_saved_text(file, 32 << 20);
  if (!text)
    return std::unexpected(text.error());
  const auto table = gateway::parse_csv(as_text(*text), "name");
  const auto columns = table.and_then(read_headings);
  if (!columns)
    return std::unexpected(at_place(file, columns.error()));
  std::vector<device_row> out;
  std::map<std::string, std::size_t> lines;
  for (const auto& row : table->rows) {
    auto& device = out.emplace_back(device_row{file + ": line " + std::to_string(row.line), {}, defaults});
    auto read = read_cells(row, *columns, device);
    if (&row == &table->rows.back() && is_totals_label(device.name))
      read = fail(ec::configuration, "this looks like a row of totals; delete it, or move it up if it is a device");
    if (read && device.name.empty())
      read = fail(ec::configuration, "the name is empty; fill it in, or delete the row");
    if (read && !lines.emplace(device.name, row.line).second)
      read = fail(ec::configuration, harmless(device.name) + " is also on line " + std::to_string(lines[device.name]) +
                                         "; give each device its own name");
    if (!read)
      return std::unexpected(at_place(device.place, read.error()));
  }
  return out;
}

} // namespace signet::cli
