#include "storage/lmdb/row_checks.hpp"

#define XXH_INLINE_ALL // the header alone; nothing is linked
// By default each word is read through a wrapper of memcpy. In a unity build GCC reaches its inlining limit before that
// wrapper, which makes the check of a short row six times slower.
#define XXH_FORCE_MEMORY_ACCESS 1
#include <xxhash.h>

namespace signet::storage::lmdb {
namespace {

static_assert(check_bytes == sizeof(XXH64_canonical_t));

row_check hash_of(const void* data, std::size_t size) {
  XXH64_canonical_t big_endian;
  XXH64_canonicalFromHash(&big_endian, XXH3_64bits(data, size));
  row_check out;
  std::memcpy(out.data(), big_endian.digest, out.size());
  return out;
}

} // namespace

row_check check_of(std::string_view table, bytes_view key, bytes_view value) {
  __attribute__((uninitialized)) row_name text{table, key}; // only the bytes that were added are read
  const auto inner = hash_of(value.data(), value.size());
  text.add(inner.data(), inner.size());
  return hash_of(text.view().data(), text.view().size());
}

std::string about(table_ref where, bytes_view key) {
  return std::string{"table "} + std::string{where.name} + ", key " + to_hex(key);
}

void refuse_row(table_ref where, bytes_view key) {
  throw storage_failure(
      ec::corrupt, about(where, key) +
                       ". Next: stop the node and run: signet verify DATA; a node of a cluster is then rebuilt from "
                       "its peers");
}

bytes_view checked(table_ref where, bytes_view key, bytes_view stored) {
  if (stored.size() >= check_bytes && key.size() <= key_bytes_max) {
    auto value = stored.first(stored.size() - check_bytes);
    auto expected = check_of(where.name, key, value);
    if (std::memcmp(expected.data(), stored.data() + value.size(), check_bytes) == 0)
      return value;
  }
  refuse_row(where, key);
}

} // namespace signet::storage::lmdb
