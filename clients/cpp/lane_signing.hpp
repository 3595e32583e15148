#pragma once
// Signs messages into a lane of the identity home, and makes batches of those that wait there.

#include "clients/cpp/attachment_metadata.hpp"
#include "clients/cpp/encryption_keys.hpp"
#include "messages/envelope/batch.hpp"

namespace signet::client_core {

/// Who writes to whom, with which key.
struct correspondence {
  own_identity who;
  permalink recipient;
  std::shared_ptr<const signing_key> key;
};
result<correspondence> find_correspondence(const home& where, const std::string& author, const std::string& to);

/// For a program that keeps a lane outside the identity home, and sends many small messages.
class lane_owner {
public:
  virtual ~lane_owner() = default;
  virtual result<lane_file> load() = 0;
  virtual status save(const lane_file& lane) = 0;
  /// The private messages of all calls of append_to_lane() share `shared_key`. These take the place of
  /// lane_file::readers.
  virtual std::span<const encryption_key> present_readers() const = 0;
  /// The owner resets it when the readers change, and whenever a number of the lane may be used again.
  std::optional<box_key> shared_key;
};

/// Where one lane is kept.
struct own_lane {
  const home& where;
  const correspondence& between;
  cluster_id cluster;
  lane_owner* owner = nullptr; ///< null: the lane is a file in `where`

  result<lane_file> load() const {
    return owner ? owner->load() : where.load_lane(between.who, between.key->public_half(), cluster, between.recipient);
  }
  status save(const lane_file& lane) const {
    return owner ? owner->save(lane)
                 : where.save_lane(between.who, between.key->public_half(), cluster, between.recipient, lane);
  }
};

/// What an author chooses of a message. The lane adds the rest.
struct unsigned_message {
  std::string type, content_type, body;
  link reply_to;
  std::uint32_t ttl_s = 0; ///< 0: it does not expire
  digest file;
  /// Stays with the message until it is accepted, also if it is signed again. Only a lane_owner stores it.
  std::string tag{};
  std::uint32_t waited_s = 0; ///< the part of the TTL that has passed before the message is signed

  /// Makes this the message that names an uploaded file. Its body becomes the text that goes with the file.
  void attach(attachment_metadata uploaded);
};

/// Signs the next messages of a lane; in the clear if there are no readers. Save the lane before anything leaves: after
/// a crash, or when the outcome is not known, the identical bytes are sent again, never another message under the same
/// number. They carry `cluster_time` if that is known, and their TTL counts from it.
status append_to_lane(lane_file& lane, const own_lane& of, std::span<const unsigned_message> messages,
                      std::span<const encryption_key> readers = {}, std::optional<wall_ms> cluster_time = std::nullopt);
/// Signs the contents of these messages again, as the next ones of the lane. Those that their author has erased are
/// left out. The private ones get a new key, for `readers` or else for those of the lane.
status sign_again(lane_file& lane, const own_lane& of, std::span<const lane_file::pending> messages,
                  std::span<const encryption_key> readers = {});
bool is_private(const lane_file::pending& message);
/// What a message takes in a batch, and how much of that fits into a packet of this size.
inline std::size_t batched_size(const lane_file::pending& message) { return message.body.size() + 16; }
std::size_t batch_capacity(std::size_t packet_bytes_max);
/// As many of `waiting` from `begin` on as one batch takes.
result<built_batch> batch_of(const signing_key& key, const std::vector<lane_file::pending>& waiting, std::size_t begin,
                             std::size_t& end, std::size_t packet_bytes_max = batch_bytes_max);
/// Where the lane to this recipient ends at the node. Nothing: it does not tell.
std::optional<lane_tail> ask_lane_end(client& node, const permalink& recipient);
/// How many of the waiting messages a lane with this end holds. Only a matching link counts.
std::size_t count_accepted(const lane_file& lane, const std::optional<lane_tail>& end);

} // namespace signet::client_core
