#pragma once
// Rendezvous hashing: an actor belongs to the node that has the highest weight for it. When a node leaves or joins,
// only the actors of that node move.

#include "messages/ids.hpp"
#include "messages/util/fnv1a.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

namespace signet {

/// The permalink is a hash already, and the finalizer of SplitMix64 makes the weights of different nodes independent.
inline std::uint64_t rendezvous_weight(std::uint64_t node_hash, const permalink& actor) {
  auto out = node_hash ^ read_u64(actor.raw.data());
  out = (out ^ (out >> 30)) * 0xbf58476d1ce4e5b9;
  out = (out ^ (out >> 27)) * 0x94d049bb133111eb;
  return out ^ (out >> 31);
}

inline std::optional<std::string> node_of_actor(const permalink& actor, const std::vector<std::string>& nodes) {
  if (nodes.empty())
    return std::nullopt;
  return *std::ranges::max_element(nodes, {},
                                   [&](const std::string& node) { return rendezvous_weight(fnv1a(node), actor); });
}

} // namespace signet
