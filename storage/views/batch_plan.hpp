#pragma once
// BATCH PLAN: what one batch does to lanes and inboxes. The whole batch is validated before anything is written.

#include "storage/views/applying.hpp"
#include "storage/views/attachments.hpp"

#include <algorithm>

namespace signet::storage {

/// What one batch does to one lane and one inbox; made at its first message to that recipient.
struct lane_plan {
  permalink recipient;
  lane_judge judge;
  lane_state stored;                  ///< before this batch
  std::optional<outcome_code> barred; ///< no new message may be accepted, because
  lane_number first{};                ///< first n accepted here; 0: none
  leaf_list leaves;                   ///< of what is accepted
  std::uint32_t size_bytes = 0;
  std::uint32_t gaps = 0, forks = 0;
};

struct fork_found {
  std::size_t plan = 0;
  lane_number n{};
  link refused;
  fork_row row;
};

/// The plans of one batch, in the order of their first messages, found by recipient. Reused from batch to batch.
class lane_plans {
public:
  void clear() {
    if (plans_.empty())
      return;
    plans_.clear();
    std::fill(slots_.begin(), slots_.end(), std::uint16_t{0});
  }
  /// The place in all(), and whether it is new.
  std::pair<std::size_t, bool> find_or_add(const permalink& recipient) {
    auto slot = id_hash{}(recipient) & (slots_.size() - 1);
    for (; slots_[slot] != 0; slot = (slot + 1) & (slots_.size() - 1))
      if (plans_[slots_[slot] - 1U].recipient == recipient)
        return {slots_[slot] - 1U, false};
    plans_.emplace_back().recipient = recipient;
    slots_[slot] = static_cast<std::uint16_t>(plans_.size());
    return {plans_.size() - 1, true};
  }
  std::vector<lane_plan>& all() { return plans_; }

private:
  std::vector<lane_plan> plans_;
  /// Place in plans_ + 1; 0: free. Never more than half full.
  std::vector<std::uint16_t> slots_ = std::vector<std::uint16_t>(2 * batch_messages_max);
};

/// Scratch memory, reused from batch to batch.
class batch_plan {
public:
  void judge_batch(applying& at, const stored_batch& batch, entry_result& out);
  void write_messages(applying& at, const stored_batch& batch, std::size_t batch_bytes, const permalink& author);
  void write_refusals(applying& at, const stored_batch& batch, const entry_result& out);

private:
  standing_message find_standing(applying& at, const stored_batch& batch, const lane_plan& plan, lane_number n);

  lane_plans plans_;
  attachment_plan attachments_;
  std::vector<fork_found> forks_;
  std::set<wall_ms> ends_; ///< that authors have given to what is accepted
  /// The batch of an earlier entry, cached while one entry is validated: re-sent messages usually share a batch.
  std::optional<loaded_batch> earlier_;
  log_index earlier_index_{};
  bool counts_ = false;     ///< for quotas
  bool fresh_start_ = true; ///< no batch has been applied since the process began
};

/// What is known of it already is not found out again.
std::optional<stored_batch> open_batch(const applying& at, bytes_view raw);

} // namespace signet::storage
