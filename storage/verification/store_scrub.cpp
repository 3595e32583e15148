#include "storage/verification/store_scrub.hpp"

#include "storage/tables/tables.hpp"

namespace signet::storage {

store_scrub::slice store_scrub::next(std::uint64_t bytes_max) {
  const auto tables = all_tables();
  const auto txn = store_.read();
  slice out;
  while (out.bytes < bytes_max) {
    const auto table = tables[table_];
    const bool whole = from_.empty();
    std::uint64_t rows = 0;
    bool ended = true;
    txn.scan(table, from_, [&](const row& each) {
      if (!from_.empty() && as_text(each.key) <= as_text(from_)) {
        if (rows == 0 && as_text(each.key) == as_text(from_))
          return true; // read by the slice before
        throw storage_failure(ec::corrupt, "table " + std::string{table.name} + ": key " + to_hex(each.key) +
                                               " is out of order after " + to_hex(from_));
      }
      from_.assign(each.key.begin(), each.key.end());
      ++rows;
      out.bytes += each.key.size() + each.value.size() + 16;
      // A scan does not read the keys in LMDB's branch pages, by which a lookup finds the row.
      if (!txn.get(table, from_))
        throw storage_failure(ec::corrupt,
                              "table " + std::string{table.name} + ": key " + to_hex(from_) + " cannot be looked up");
      txn.forget_rows();
      return ended = out.bytes < bytes_max;
    });
    out.rows += rows;
    if (!ended)
      return out;
    if (whole && rows != txn.count(table))
      throw storage_failure(ec::corrupt, "table " + std::string{table.name} + " has " + std::to_string(rows) +
                                             " rows, but its row count is " + std::to_string(txn.count(table)));
    from_.clear();
    if (++table_ == tables.size()) {
      table_ = 0;
      out.pass_done = true;
      return out;
    }
  }
  return out;
}

} // namespace signet::storage
