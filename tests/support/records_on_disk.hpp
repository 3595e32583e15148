#pragma once
// For tests that damage a data file: its log records are encrypted, so they are found by their keys.

#include "storage/tables/tables.hpp"

#include <cstring>

namespace signet::testing {

struct stored_value {
  std::size_t at = 0, size = 0;
};

/// Of a small record, in every leaf page that holds a copy.
inline std::vector<stored_value> find_on_disk(std::string_view file, log_index index) {
  const auto node = std::string{"\0\0\12\0", 4}.append(
      as_text(storage::encode_key(storage::log_key{index}).view())); // no flags, size of the key
  std::vector<stored_value> out;
  for (auto at = file.find(node); at != file.npos; at = file.find(node, at + 1)) {
    std::uint32_t size = 0;
    std::memcpy(&size, file.data() + at - 4, 4);
    if (file[at / 4'096 * 4'096 + 10] == 2)
      out.push_back({at + node.size(), size});
  }
  return out;
}

} // namespace signet::testing
