#pragma once
// What a reader asks of an inbox beyond signatures (docs/protocol.md, 9.1): a message is for this reader, follows the
// one before it in its lane, and counts once, whatever positions a node gives it.

#include "clients/cpp/home.hpp"
#include "messages/envelope/delivery.hpp"

#include <deque>
#include <map>
#include <set>

namespace signet::client_core {

using inbox_entry = std::variant<delivered_reference, delivered_message>;
/// All of a delivery, signatures checked, or why it does not hold.
result<std::vector<inbox_entry>> open_entries(bytes_view raw);

/// The order of messages on one connection, and the messages that the reader has ever processed. Those are stored in
/// HOME/identities/NAME/read/DEVICE-CLUSTER.
class read_history {
public:
  using mark = std::pair<std::uint64_t, wall_ms>; ///< the number of a message, and the time that its author gave it

  /// `directory`: of the reader's identity.
  static result<read_history> begin(const permalink& reader, const std::filesystem::path& directory,
                                    const public_key& device, const cluster_id& cluster);

  /// Gives the newest signing key a copy of each history of an earlier key, for the clusters in which it has none.
  static status inherit(const home& where, const own_identity& reader);

  /// Takes the next entry of the inbox. If an honest node cannot have delivered it here: why not.
  std::optional<std::string> follow(const inbox_entry& entry);
  bool was_processed(const delivered_message& message) const;
  /// `is_in_order`: no earlier message that was sent to many is left unprocessed.
  void mark_processed(const delivered_message& message, bool is_in_order = true);
  /// Durable when it returns: only then may the node be told.
  status save() const;

private:
  struct processed {
    std::map<std::uint64_t, std::uint64_t> ranges; ///< first number → last number
    signet::link newest;                           ///< link of the highest
    /// A restore lets authors use numbers again. So the last messages are known by the first bytes of their links,
    /// oldest first.
    std::deque<std::pair<std::uint64_t, mark>> recent;
    /// An older one counts as processed only if it is within `ranges`, and one of these has at least its number and its
    /// time.
    std::vector<mark> dropped;
  };
  struct place {
    std::uint64_t n;
    signet::link link;
  };
  read_history(permalink who, cluster_id cluster, std::filesystem::path file)
      : who_{who}, cluster_{cluster}, file_{std::move(file)} {}

  permalink who_;
  cluster_id cluster_;
  std::filesystem::path file_;
  std::map<public_key, processed> processed_; // of all connections
  std::map<public_key, place> lanes_;         // of this connection
  std::set<signet::link> left_out_;           // gone, or too large for this client
};

} // namespace signet::client_core
