#pragma once
// The messages of an account that have no outcome yet. While one round of the sender runs, the next one collects, so
// batches grow with the load. The callers bound its size: they wait for outcomes before they read more input.

#include "gateway/core/context.hpp"

#include <unordered_map>

namespace signet::gateway {

class send_queue {
public:
  using callback = std::function<void(const send_outcome&)>;

  explicit send_queue(account_context& context);

  /// `on_outcome` is called once, possibly at once. A key that is known sends nothing, and shares the first outcome.
  /// Returns an id for withdraw(), or 0.
  std::uint64_t submit(submission message, const std::optional<deduplication_key>& key, callback on_outcome);
  /// Calls `on_outcome` as submit() would, and returns the id or 0, if the key is known.
  std::optional<std::uint64_t> repeat(const deduplication_key& key, const callback& on_outcome);
  /// Whether a message with this key is accepted or in progress.
  bool knows_key(const std::string& name) const;
  /// Refuses those of these messages that are not signed yet.
  void withdraw(const std::set<std::uint64_t>& ids, const error& why);
  bool is_stalled() const { return failures_ > 0; }
  /// The last failure, for the end of an error's text. It is empty unless is_stalled().
  std::string stall_cause() const { return is_stalled() ? ". The cause: " + stall_reason_ : ""; }

  /// Sends the messages again that this restore of the cluster has lost, unless that was done before.
  void note_restore(wall_ms time);

  /// Starts a round if one is due.
  void advance();
  void finish_round(send_round round);

private:
  struct pending {
    std::string key_name;
    callback first;
    std::vector<callback> repeats{};
  };
  std::optional<accepted_key> find_accepted(const std::string& name) const;
  void finish_review(bool is_complete);
  bool is_collecting();
  void start_round();
  void maintain_connection();
  void start(send_request request);
  void note_stall(const error& why);
  void track_waiting();
  void refuse_queued(const std::function<bool(std::uint64_t)>& selects, const error& why);
  void settle(send_outcome outcome);

  account_context& context_;
  std::uint64_t last_id_;
  std::deque<submission> queued_;
  std::unordered_map<std::uint64_t, pending> pending_;
  std::map<std::string, std::pair<std::uint64_t, digest>> pending_keys_;
  std::optional<send_request::kind> running_;
  std::optional<wall_ms> restore_; // whose losses must be reviewed
  deadline review_at_{};
  std::uint64_t reviews_ = 0;
  bool is_connected_ = false, has_in_flight_ = false;
  bool has_unfinished_ = false; // signed messages wait in a lane, or the last attempt to connect has failed
  std::size_t recent_round_messages_ = 0;
  std::uint64_t failures_ = 0;
  std::string stall_reason_;
  std::optional<error> exclusion_; // the cluster does not admit the account
  deadline last_round_{}, next_keep_alive_{}, retry_at_{};
  std::optional<deadline> waiting_since_; // no round has succeeded since then
  gauge_share queued_gauge_, stalled_gauge_, idle_gauge_;
};

} // namespace signet::gateway
