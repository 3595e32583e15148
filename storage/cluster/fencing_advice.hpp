#pragma once
// What a node tells its operator when another node refuses its store. Following it must not lose acknowledged writes.

#include "storage/peer/frame.hpp"

namespace signet::storage {

struct store_dispute {
  std::string self, other;
  peer::rolled_back said;
  signet::term term{};
  log_index last{}, applied{};
  log_index applied_by_other{};
  std::optional<log_index> restored; ///< the end of the backup from which this store was made
};

std::string fencing_advice(const store_dispute& facts);

} // namespace signet::storage
