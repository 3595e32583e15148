#pragma once
// The CSV file of signet gateway add --csv. A row names the columns, and each row below it is a device.

#include "tools/cli/gateway/gateway_options.hpp"

namespace signet::cli {

struct device_row {
  std::string place; ///< the file and the line, for errors
  std::string name;
  account_flags flags;
};

/// The cells of a row add to the lists of `defaults`, and replace their other values.
result<std::vector<device_row>> read_device_file(const std::string& file, const account_flags& defaults);
/// Adds where it has happened.
error at_place(const std::string& place, error problem);

} // namespace signet::cli
