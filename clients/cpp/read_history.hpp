#pragma once
// What a reader asks of an inbox beyond signatures (docs/protocol.md, 9.1): a message is for this reader, follows the
// one before it in its lane, and counts once, whatever positions a node gives it.

#include "clients/cpp/history_file.hpp"
#include "messages/envelope/delivery.hpp"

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
  /// `directory`: of the reader's identity. What `earlier` has loaded is not read again.
  static result<read_history> begin(const permalink& reader, const std::filesystem::path& directory,
                                    const public_key& device, const cluster_id& cluster,
                                    const read_history* earlier = nullptr);

  /// Gives the newest signing key a copy of each history of an earlier key, for the clusters in which it has none.
  static status inherit(const home& where, const own_identity& reader);

  /// Takes the next entry of the inbox. If an honest node cannot have delivered it here: why not.
  std::optional<std::string> follow(const inbox_entry& entry);
  bool was_processed(const delivered_message& message) const;
  /// `is_in_order`: no earlier message that was sent to many is left unprocessed.
  void mark_processed(const delivered_message& message, bool is_in_order = true);
  /// Durable when it returns: only then may the node be told.
  status save() const { return file_->save(); }

private:
  struct place {
    std::uint64_t n;
    signet::link link;
  };
  read_history(permalink who, cluster_id cluster, std::shared_ptr<history_file> file)
      : who_{who}, cluster_{cluster}, file_{std::move(file)} {}

  permalink who_;
  cluster_id cluster_;
  std::shared_ptr<history_file> file_; // of all connections
  std::map<public_key, place> lanes_;  // of this connection
  std::set<signet::link> left_out_;    // gone, or too large for this client
};

} // namespace signet::client_core
