#pragma once
// Sends the messages of one account to one recipient, and decides for each whether it is accepted, refused or must
// wait.
//
// A message is reported as refused only if the cluster does not have it. While that is uncertain, it waits.

#include "clients/cpp/lane_delivery.hpp"
#include "gateway/relay/node_access.hpp"
#include "gateway/relay/submission.hpp"
#include "gateway/store/stored_lane.hpp"

namespace signet::gateway {

/// Its functions block. They append what is decided to `outcomes`; an error means that messages still wait.
class outgoing_lane {
public:
  outgoing_lane(store& in, const lane_address& address, account_connection& connection,
                std::shared_ptr<const signing_key> key, std::vector<send_outcome>& outcomes);

  /// It must precede the other calls.
  status load(client_core::client& node);
  /// Looks up the encryption keys unless they are known. Only a transient failure is an error here; sign() reports the
  /// others.
  status find_readers(client_core::client& node, const std::string& privacy);
  void forget_readers() { readers_for_.clear(); }

  /// Call store::order_before_batches() before they are published.
  void sign(std::vector<submission> messages, wall_ms cluster_time);
  /// The signed messages that no pipeline has taken yet. They are valid until the next other call.
  std::span<const client_core::lane_file::pending> take_unpublished();
  /// For the oldest published messages.
  void take_receipt(std::span<const receipt::line> lines);
  /// The pipeline has not got these messages accepted. `is_uncertain`: the cluster may still accept them.
  void leave_pipeline(bool is_uncertain);
  /// Whether send_waiting() must succeed before the next sign().
  bool needs_repair() const { return needs_repair_; }
  bool is_idle() const { return delivery_.waiting().empty(); }
  /// Of memory, roughly.
  std::size_t size_bytes() const { return 4'096 + delivery_.taken_bytes(); }

  /// Sends a batch at a time, and repairs the lane where the cluster refuses one. None may be in a pipeline.
  status send_waiting(client_core::client& node);
  /// Sends the messages again that a restore of the cluster has lost, or reports them. False: try again later.
  result<bool> send_lost(client_core::client& node);

private:
  void on_outcome(const client_core::message_outcome& said);
  void report_placeholder(const client_core::lane_file::pending& message) const;
  void report_lost_contents(const client_core::message_outcome& said);
  /// What to do about a lane that has stopped. Success: try again at once.
  status resolve(client_core::client& node, const client_core::delivery_stop& stop);
  status resolve_full_disk();
  /// Messages that are being resent after a restore are kept for the next attempt.
  status refuse_waiting(error why);
  std::string subject() const;
  /// `has_forked`: the cluster has other messages than this lane, and not just fewer.
  status continue_at_node(client_core::client& node, bool has_forked);
  void report_other_end(const char* event, lane_number cluster_has, lane_number gateway_had,
                        std::string_view more = {}) const;
  /// Reports the messages that have left the lane without being accepted.
  void report_refused();

  account_connection& connection_;
  std::vector<send_outcome>& outcomes_;
  const client_core::correspondence between_;
  stored_lane stored_;
  client_core::lane_delivery delivery_;
  std::string readers_for_; // the privacy setting for which stored_.readers is valid
  std::optional<error> cannot_encrypt_;
  std::set<std::uint64_t> undecided_;
  std::vector<link> first_links_; // of the waiting messages, before a lost file made them change
  std::size_t unpublished_ = 0, key_uses_ = 0;
  client_core::deadline key_expires_{};
  bool needs_repair_ = false;
  error last_refusal_;
  std::size_t full_nodes_ = 0;              // refusals of the waiting messages because of a full disk
  client_core::deadline uncertain_until_{}; // an unanswered batch may still be committed before then
};

} // namespace signet::gateway
