#pragma once
// To which keys a private message is sealed (docs/security/privacy.md).
//
//   HOME/contacts/PERMALINK/readers-CLUSTER   1 if all devices could read once, else 0 ‖ the newest record that was
//                                             seen of each device

#include "clients/cpp/client.hpp"
#include "messages/envelope/reader.hpp"

#include <map>

namespace signet::client_core {

struct readers_found {
  std::vector<reader_record> records; ///< checked, of devices that stand
  std::vector<reader_record> shown;   ///< those of them that this node has
  std::size_t devices = 0;            ///< 0: nobody is published under this permalink
  bool was_private = false, is_bot = false, has_new_device = false;
  bool expects_key = false;          ///< a rotation has replaced their devices, and no key is announced yet
  bool is_offered = true;            ///< false: a node runs an older release
  inbox_position inbox_end{};        ///< of who asks
  inbox_position acknowledged{};     ///< by the device that asks
  std::uint64_t cluster_time_ms = 0; ///< 0: the node runs 0.2.0, which does not tell it
  wall_ms stale_before{};     ///< a restore may have brought back deleted keys that were announced before this time
  std::uint64_t step_min = 0; ///< above the step of any announcement that a restore has rolled back
  public_key recovery_key{};
};
/// Asks the node. What was seen before counts, whatever it says.
result<readers_found> find_readers(const home& where, client& node, const permalink& whose);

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
/// `privacy`: required, preferred or off. not_private: it cannot be private, and must be; or all devices of the
/// recipient may have deleted their announced keys. Waits a few seconds for a recipient who is rotating their keys.
result<std::vector<encryption_key>> choose_readers(const home& where, client& node, const permalink& author,
                                                   const permalink& recipient, const std::string& privacy,
                                                   const warning_handler& warn, known_bots* bots = nullptr);

} // namespace signet::client_core
