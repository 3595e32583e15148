#pragma once
// The file that makes the home of a gateway a copy of what a cluster stores. A node writes it for its own gateway.

#include "messages/util/json_struct.hpp"

namespace signet::admin {

/// Below a node's data directory.
inline constexpr std::string_view node_gateway_home = "gateway-home";
/// In HOME/gateway.
inline constexpr std::string_view gateway_replication_file = "replication.json";

struct gateway_replication {
  std::vector<std::string> nodes{};
  std::string ca_file{};
  bool insecure = false;
  std::string cache{};     ///< the directory of the holder's encrypted store; empty: in the home
  bool is_in_node = false; ///< it uses only its own node, and deletes the keys of erased accounts
  bool is_moved = false;   ///< the nodes have taken its accounts over, so it must not run

  SIGNET_JSON_FIELDS(nodes, ca_file, insecure, cache, is_in_node, is_moved)
};

} // namespace signet::admin
