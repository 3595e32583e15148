#pragma once
// To which keys a private message is sealed (docs/security/privacy.md).
//
//   HOME/contacts/PERMALINK/readers-CLUSTER   2 for a bot, else 1 ‖ the newest record that was seen of each device

#include "clients/cpp/client.hpp"
#include "messages/envelope/reader.hpp"

#include <map>

namespace signet::client_core {

struct readers_found {
  std::vector<reader_record> records; ///< checked, of devices that stand
  std::vector<reader_record> shown;   ///< those of them that this node has
  std::size_t devices = 0;            ///< without unused invitations. 0: nobody is published under this permalink
  bool is_bot = false;                ///< a node has said so, and nothing that the identity has signed contradicts it
  bool asks_for_plaintext = false;    ///< every device has signed that request
  bool has_new_device = false;
  std::chrono::seconds key_wait{}; ///< how long to wait for the first key of a new or rotated identity
  inbox_position inbox_end{};      ///< of who asks
  inbox_position acknowledged{};   ///< by the device that asks
  std::uint64_t cluster_time_ms = 0;
  wall_ms stale_before{};     ///< a restore may have brought back deleted keys that were announced before this time
  std::uint64_t step_min = 0; ///< above the step of any announcement that a restore has rolled back
  public_key recovery_key{};
};
/// Asks the node. What was seen before counts, whatever it says.
result<readers_found> find_readers(const home& where, client& node, const permalink& whose);
/// Whether an earlier lookup has found a bot. No node is asked.
bool is_remembered_bot(const home& where, const cluster_id& cluster, const permalink& who);

/// What one connection has found about bots. They have no encryption keys that could change, so an answer is used for a
/// few seconds.
class known_bots {
public:
  /// As find_readers().
  result<readers_found> find(const home& where, client& node, const permalink& whose);

private:
  std::map<permalink, std::pair<readers_found, deadline>> found_;
};

/// The keys of recipient and author. None: it goes in the clear. `warn` gets what the sender should know.
/// `privacy`: required; off; or preferred, which allows plaintext to bots and to people who have asked for it.
/// not_private: it cannot be private, and must be; or all devices of the recipient may have deleted their announced
/// keys. unknown_identity: with preferred, the recipient is not published. May wait a few seconds for a first key.
result<std::vector<encryption_key>> choose_readers(const home& where, client& node, const permalink& author,
                                                   const permalink& recipient, const std::string& privacy,
                                                   const warning_handler& warn, known_bots* bots = nullptr);

} // namespace signet::client_core
