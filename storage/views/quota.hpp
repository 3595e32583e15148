#pragma once
// QUOTAS: how much a person sends in a day, and how much waits for one. Apply counts and refuses, so the limits hold
// over all nodes together; the sender asks first, so that what is refused mostly costs no entry. Nothing is counted
// below level 2, and bots have no limits.
//
// A message is taken as long as anything is left, so no size is refused for ever. Bytes of a day are those of whole
// batches as the log holds them, with what was refused in them.
#include "storage/views/roster.hpp"

#include <map>

namespace signet::storage {

/// Apply goes by them: other numbers need another level.
inline constexpr quotas built_in_quotas{500'000, 256ULL << 20, 1ULL << 30};
/// From feature level 5 on, for an identity that an operator has bound to a client name of any bot.
inline constexpr quotas named_client_quotas{50'000'000, 32ULL << 30, built_in_quotas.inbox_bytes};
/// The name of the quota of dead letters that one sender has caused at one bot (letters.hpp). It cannot be configured.
inline constexpr std::string_view dead_letters_quota = "dead_letters";
inline constexpr std::uint64_t day_ms = 86'400'000;

/// Of `own`, else of `everybody`, else built in.
quotas quotas_in_force(const quotas& own, const quotas& everybody, const quotas& built_in = built_in_quotas);
/// It reads the settings of all bots.
const quotas& built_in_quotas_of(const read_txn& txn, const permalink& who);
traffic sent_today(const person_row& person, wall_ms now);

/// What one author may still send, as a transaction has it.
class allowance {
public:
  allowance(const read_txn& txn, const permalink& author, wall_ms now);
  bool is_banned() const { return banned_; }
  /// The name of the quota of the day that is used up; empty: none is.
  std::string_view used_up() const;
  void spend(std::size_t body_bytes);
  /// The name of the quota that refuses messages to this recipient; empty: none does.
  std::string_view used_up_at(const permalink& recipient) const;

private:
  const read_txn& txn_;
  permalink author_;
  quotas everybody_;
  mutable quotas limits_;
  mutable bool are_limits_final_ = false;
  traffic today_;
  bool banned_ = false;
};

void count_sent(write_txn& txn, const permalink& author, wall_ms now, traffic what);
/// A run of so many bytes has come to stand behind `head`.
void count_received(write_txn& txn, const permalink& recipient, inbox_position head, std::uint64_t size_bytes,
                    bool waits);
/// A device has acknowledged up to there.
void count_read(write_txn& txn, const permalink& reader, inbox_position position);

/// These messages of one log record are deleted: leaf → the bytes that it counted for. Each is released once, if it was
/// still waiting.
void count_deleted(write_txn& txn, const permalink& reader, log_index index,
                   const std::map<std::uint16_t, std::uint64_t>& sizes);
/// The runs of these positions lose their row: read or not, they wait no more.
void count_pruned(write_txn& txn, const permalink& reader, inbox_position first, inbox_position last);

} // namespace signet::storage
