#pragma once
// The checksum that every row carries. For this module only.

#include "storage/lmdb/environment.hpp"

#include <array>
#include <cstring>

namespace signet::storage::lmdb {

inline constexpr std::size_t check_bytes = 8;
inline constexpr std::size_t key_bytes_max = 511; // LMDB's own limit, compiled into it

using row_check = std::array<std::uint8_t, check_bytes>;

/// table ‖ 0x00 ‖ key, and what is added. Table names hold no zero byte, so the parts cannot shift.
class row_name {
public:
  row_name(std::string_view table, bytes_view key) {
    add(table.data(), table.size());
    add("", 1);
    add(key.data(), key.size());
  }
  void add(const void* from, std::size_t size) {
    if (size > 0)
      std::memcpy(text_.data() + size_, from, size);
    size_ += size;
  }
  bytes_view view() const { return {text_.data(), size_}; }

private:
  std::array<std::uint8_t, 64 + 1 + key_bytes_max + check_bytes> text_;
  std::size_t size_ = 0;
};

/// XXH3(table ‖ 0x00 ‖ key ‖ XXH3(value)). It finds accidents, not forgers: against those stand the chain and the
/// seals. Hashing the value on its own spares a copy of a large one.
row_check check_of(std::string_view table, bytes_view key, bytes_view value);
/// Names a row in an error.
std::string about(table_ref where, bytes_view key);
[[noreturn]] void refuse_row(table_ref where, bytes_view key);
/// The value without its check, or storage_failure.
bytes_view checked(table_ref where, bytes_view key, bytes_view stored);

} // namespace signet::storage::lmdb
