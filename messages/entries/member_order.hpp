#pragma once
// What is to become of a node of the cluster.

#include "messages/ids.hpp"

#include <string>

namespace signet {

namespace peer {
/// Drawn when a data directory is made: tells it from every other, also of the same node.
using store_id = id<struct store_id_tag, 16>;
inline constexpr std::size_t node_name_bytes_max = 64;
} // namespace peer

struct member_order {
  enum class kind : std::uint8_t { add, promote, remove, recover };
  kind what = kind::add;
  std::string node;
  bool votes = false; ///< it is to vote in the end
  bool operator==(const member_order&) const = default;
};

constexpr std::string_view name(member_order::kind what) {
  switch (what) {
    case member_order::kind::add: return "add";
    case member_order::kind::promote: return "promote";
    case member_order::kind::remove: return "remove";
    case member_order::kind::recover: return "recover";
  }
  return "?";
}

/// An order as the log holds it.
struct member_ordered {
  member_order order;
  peer::store_id store; ///< that the node had then; zeros: unknown
  bool over = false;
};

} // namespace signet
