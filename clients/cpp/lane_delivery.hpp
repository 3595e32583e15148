#pragma once
// Delivers the messages of one lane: signs, publishes, reads receipts, and goes back where the node lacks something.
// A message that is refused for its contents gives its number to the next one, so that it never takes later messages
// with it.

#include "clients/cpp/lane_signing.hpp"
#include "messages/envelope/receipt.hpp"

#include <algorithm>

namespace signet::client_core {

inline const std::string receipts_topic = "signet/v1/receipts";

/// The node's answer about one message.
struct message_outcome {
  const lane_file::pending& message;
  const receipt::line& line;
  std::size_t lane_size;     ///< how many messages waited when the receipt arrived
  std::size_t behind;        ///< how many of them follow this one
  bool is_new;               ///< given to the last append(), and not left by an earlier call or process
  const std::string& reason; ///< of the PUBACK
};

/// The batch was published, and no receipt arrived.
struct outcome_unknown {
  std::string detail;
};
/// The node took nothing of the batch: a quota, a full disk, or no majority.
struct batch_not_taken {
  mqtt::reason_code code;
  std::string reason;
};
struct batch_refused {
  std::string problem;
  std::uint32_t retry_after_ms;
};
/// The first waiting message was refused for a reason that holds for those behind it too.
struct lane_blocked {
  outcome_code code;
  /// For a gap: neither the node nor this home has the accepted message with this number. 0: there is none.
  lane_number lost_from{};
};
/// Why a lane cannot continue now.
using delivery_stop = std::variant<error, outcome_unknown, batch_not_taken, batch_refused, lane_blocked>;
/// An error if the connection should be replaced; otherwise the reason, which would be the same at every node.
result<std::string> classify_stop(const delivery_stop& stop);

inline const std::string outbox_topic = "signet/v1/outbox";
/// Waits for the answer to a batch that client::start_publish() has sent. Answers come in the order of their batches.
/// `reason` receives that of the PUBACK.
std::expected<receipt, delivery_stop> await_receipt(client& node, mqtt::packet_id id, const built_batch& batch,
                                                    std::string& reason);

/// Whether this refusal removes one message from its lane and lets the others continue.
bool is_about_contents(outcome_code code);

/// The caller holds the lock of the identity's lanes for the lifetime of this object.
class lane_delivery {
public:
  using outcome_handler = std::function<void(const message_outcome&)>;
  lane_delivery(own_lane place, outcome_handler on_outcome, warning_handler warn)
      : place_{place}, on_outcome_{std::move(on_outcome)}, warn_{std::move(warn)} {}

  /// Reads what earlier calls and processes have left. It must precede append() and deliver().
  status load();
  /// Signs these messages and stores them durably. After a failure, call load() again.
  status append(std::span<const unsigned_message> messages, std::span<const encryption_key> readers,
                std::optional<wall_ms> cluster_time);
  /// For a caller that has published the first waiting messages itself: the node has accepted these.
  status take_published(std::span<const receipt::line> lines);
  /// For the same caller, before it leaves the others to deliver().
  void note_published() { has_delivered_ = true; }

  struct delivery_result {
    std::optional<delivery_stop> stopped; ///< nothing: no message waits any more
    status saved;                         ///< a failure means that accepted messages are sent again, as duplicates
  };
  /// Sends all waiting messages. `node` is subscribed to receipts. It may be called again with another connection.
  delivery_result deliver(client& node);

  /// Takes the waiting messages out of the lane, as refused. The first `resent` ones were accepted before a restore of
  /// the cluster. They become accepted ones again, so that the next message sends them once more.
  status refuse_waiting(std::size_t resent = 0);
  /// Makes the accepted messages behind `end` wait again, after a restore has lost them. False: the lane lacks some.
  result<bool> take_back_lost(client& node, const lane_tail& end);
  /// Whether the lane still keeps the accepted message with this number.
  bool has_taken(lane_number n) const { return std::ranges::contains(lane_.taken, n, &lane_file::pending::n); }
  /// For a caller that has told others of a refusal: the refused messages are never put back into the lane.
  status forget_refused();
  /// Gives up the lane's history, and signs the waiting messages again as the successors of `end`. Call it only if the
  /// cluster has shown that it cannot accept them under their present numbers.
  status continue_after(const lane_tail& end);
  /// The size of the accepted messages that the lane keeps.
  std::size_t taken_bytes() const;
  const lane_tail& tail() const { return lane_.tail; }

  /// Of the messages that append() was given.
  struct counts {
    std::size_t accepted = 0, refused = 0, kept = 0;
  };
  const counts& counted() const { return counted_; }
  std::span<const lane_file::pending> waiting() const { return lane_.waiting; }

private:
  using stop = std::optional<delivery_stop>;
  stop send_batch(client& node);
  stop refuse_too_large(client& node);
  std::expected<receipt, delivery_stop> publish(client& node, const built_batch& batch);
  void notify(std::size_t index, const receipt::line& line);
  void take(std::span<const receipt::line> lines);
  /// Whether the first waiting message is worth sending again.
  result<bool> repair_lane(client& node, const outcome& said);
  /// Makes the accepted messages from this number on wait again, and returns how many there were. Placeholders among
  /// them are reported as refused, and give their numbers to the next messages.
  result<std::size_t> take_back(lane_number first);
  stop refuse_first(const receipt::line& line);
  /// Signs these messages as the next ones and saves the lane. If that fails, the lane is as it was last saved.
  status sign_or_undo(std::span<const lane_file::pending> messages, std::span<const encryption_key> readers = {});
  /// Encrypts the waiting messages for their present readers. Those that the node already has are taken first.
  status renew_keys(client& node);
  /// Takes the waiting messages that a lane with this end holds. Whether there were any.
  bool take_accepted(const std::optional<lane_tail>& end);
  /// Puts back the versions from before renew_keys() that a lane with this end holds. Whether there were any.
  result<bool> restore_accepted_versions(const std::optional<lane_tail>& end);
  void count_off(std::size_t still_waiting, std::size_t& into);

  own_lane place_;
  outcome_handler on_outcome_;
  warning_handler warn_;
  lane_file lane_;
  counts counted_; // `kept`: so many of the last waiting messages are new
  std::string reason_;
  bool went_back_ = false;
  bool has_delivered_ = false; // since the last append()
};

} // namespace signet::client_core
