#pragma once
// REDACTION PLAN: what one entry reads of older records and takes away from them, within a budget. For this room and
// storage/retention.
//
// A node that catches up meets redacted records that were still complete for the others. So nothing that is decided or
// counted here may depend on whether contents are still there.
#include "storage/views/applying.hpp"

#include <map>

namespace signet::storage {

struct past_record {
  log_index index{};
  aligned_bytes raw;
  entry_content entry{};      ///< unreadable, and of time 0, if it is no command
  std::size_t size_bytes = 0; ///< as it was written; 0: pruned
  bool changes_members = false;
};
/// A time that was set right later counts as the time of that correction. A pruned record reads as one that is no
/// command.
past_record read_past(const read_txn& txn, log_index index);

wall_ms after(wall_ms time, std::uint32_t life_s);
bool is_over(wall_ms since, std::uint32_t life_s, wall_ms until);
/// Whether an expired record that is worth a step lies between `passed` and `end`.
bool has_work(const read_txn& txn, log_index passed, log_index end, std::uint32_t life_s, wall_ms until);
/// Whether apply took this acknowledgement when it came, with entry `at`.
bool was_taken(const read_txn& txn, const cursor_moved& moved, log_index at);
/// visit(leaf, header); the header is all zero where the body is none.
void each_header(const stored_batch& batch, const std::function<void(std::uint16_t, const message_header&)>& visit);

/// What the dead letters of one conversation keep from retention.
struct letter_holdings {
  std::map<log_index, std::vector<std::uint64_t>> numbers; ///< by the entry that has set them aside last
  std::set<inbox_position> messages;
  std::set<std::pair<timer_name, wall_ms>> timers;
  bool has_letter_since(log_index index) const { return numbers.lower_bound(index) != numbers.end(); }
};

class redaction_plan {
public:
  explicit redaction_plan(applying& entry, std::uint64_t budget = 0) : at{entry}, budget_{budget} {}
  bool may_go_on() const { return spent_ < budget_; }
  void spend(std::uint64_t cost) { spent_ += cost; }
  past_record read(log_index index);
  /// Add what is to go.
  redacted_parts& parts_of(const past_record& record);
  redacted_parts& parts_of(log_index index);
  /// Of the security events that this record has written.
  void drop_events(const past_record& record, const std::function<bool(const event_row&)>& goes);

  const letter_holdings& letters_of(const permalink& bot, const permalink& user);
  bool waits_for_bot(const permalink& bot, const permalink& user, inbox_position position);
  /// Whether a bot is yet to be given the seal of a message in this record.
  bool waits_for_seal(log_index index);

  /// Each record is written once.
  void finish();

  applying& at;

private:
  std::uint64_t budget_, spent_ = 0;
  std::map<log_index, redacted_parts> wanted_;
  redacted_parts of_pruned_;                                           // nobody looks at it
  std::vector<log_index> loosened_;                                    // their events went
  std::map<std::pair<permalink, permalink>, letter_holdings> letters_; // by bot and user
  std::optional<std::set<log_index>> to_be_sealed_;
};

} // namespace signet::storage
