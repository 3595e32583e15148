#pragma once
// PEERING: this node among the others. Puts the node table of cluster.conf, the links and the replica together: who may
// be spoken to, what arrives becomes messages of the replica, what is refused becomes a security event.
//
// Threads: any, but open(), run() and stop(), which the node calls in this order.

#include "actors/links/frame_verifier.hpp"
#include "actors/links/links.hpp"
#include "messages/actors.hpp"
#include "messages/admin/service_status.hpp"
#include "storage/setup/settings.hpp"

#include <caf/typed_event_based_actor.hpp>
#include <filesystem>
#include <map>
#include <mutex>
#include <optional>

namespace signet {
namespace storage {
class replicator;
}

/// What nodes say to each other beside the log.
/// The first byte of such a frame; one for the replica begins with 0.
enum class aside : std::uint8_t { signal = 1, files, bots };

class peering {
public:
  /// `process` as in links_settings.
  peering(const node_settings& settings, const cluster_id& cluster, peer::process_id process);

  /// For whoever sends. Never null.
  const std::shared_ptr<links>& wire() const { return wire_; }
  /// Takes the port. Errors of links::open.
  status open(const signing_key& link_key);
  /// Accepts and dials; the replica hears of it. Once. `log` must live until stop().
  void run(const replica_actor& replica, storage::replicator& log);
  /// Before run(). It is called on the thread of the links.
  using aside_handler = std::function<void(const std::string& node, bytes_view content, link_credit_ptr credit)>;
  void listen(aside kind, aside_handler handler) { asides_[kind] = std::move(handler); }
  /// To all if no node is named. It may be lost.
  void say(aside kind, bytes_view content, const std::string& node = {});
  /// It waits behind every frame of the replica. The caller keeps what finds the queue full, and offers it again.
  link_sent say_in_background(aside kind, bytes_view content, const std::string& node);
  /// Who writes down what was refused; may be given anew.
  void report_to(const security_actor& security);
  void set_table(const std::vector<cluster_node>& table);
  /// The node table as it stands.
  std::vector<cluster_node> table() const;
  admin::links_status picture() const;
  void stop();

private:
  std::vector<link_peer> peers_of(const std::vector<cluster_node>& table) const;

  const node_settings settings_;
  const cluster_id cluster_;
  const peer::process_id process_;
  const std::shared_ptr<links> wire_;

  std::map<aside, aside_handler> asides_;
  std::optional<frame_verifier> verifier_;

  mutable std::mutex mutex_;
  security_actor security_;
  std::vector<cluster_node> table_;
};

} // namespace signet
