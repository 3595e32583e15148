#pragma once
// Reads every row of the store, and rebuilds it without the damaged ones.

#include "gateway/store/store.hpp"

namespace signet::gateway {

struct store_report {
  struct damaged_row {
    std::string table;
    std::optional<account_id> account;
  };
  std::uint64_t rows = 0;
  std::vector<damaged_row> damaged;
  std::map<account_id, std::string> accounts; ///< that have rows, with their names if the store knows them
};

/// It may be open in a running gateway. Damaged rows are not logged. not_found: no gateway has run here yet.
result<std::unique_ptr<storage::environment>> open_store_to_read(const std::filesystem::path& directory);
result<store_report> check_store(const std::filesystem::path& directory);
/// An interruption leaves the store as it was. locked: the gateway is running.
result<store_report> repair_store(const std::filesystem::path& directory);

} // namespace signet::gateway
