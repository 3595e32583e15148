#pragma once
// HUSKING: what one entry reads of older records and takes away from them, within a budget. For this room alone.
//
// A node that catches up meets records as husks that were whole for the others. So nothing that is decided or counted here may depend on whether
// contents are still there.
#include "storage/views/applying.hpp"

#include <map>

namespace signet::storage {

struct past_record {
  log_index index{};
  aligned_bytes raw;
  entry_content entry{};  ///< unreadable, and of time 0, if it is no command
  std::size_t size_bytes = 0;  ///< as it was written
};
/// A time that was set right later counts as the time of that correction.
past_record read_past(const read_txn& txn, log_index index);

/// visit(leaf, header); the header is all zero where the body is none.
void each_header(const stored_batch& batch, const std::function<void(std::uint16_t, const message_header&)>& visit);

class husking {
public:
  explicit husking(applying& entry, std::uint64_t budget = 0) : at{entry}, budget_{budget} {}
  bool may_go_on() const { return spent_ < budget_; }
  void spend(std::uint64_t cost) { spent_ += cost; }
  past_record read(log_index index);
  /// Add what is to go.
  husk_parts& parts_of(const past_record& record);
  husk_parts& parts_of(log_index index);
  /// Of the security events that this record has written.
  void drop_events(const past_record& record, const std::function<bool(const event_row&)>& goes);
  /// Each record is written once.
  void finish();

  applying& at;

private:
  std::uint64_t budget_, spent_ = 0;
  std::map<log_index, husk_parts> wanted_;
};

} // namespace signet::storage
