#pragma once
// What an operator says of watchers, signed as a node does.

#include "messages/entries/entries.hpp"
#include "messages/envelope/keys.hpp"

namespace signet::testing {

/// `ends` 0: revokes.
inline watch_grant grant_of(const cluster_id& cluster, const permalink& who, std::uint64_t step, wall_ms ends) {
  static constexpr std::array<std::uint8_t, signing_key::seed_size> seed{7};
  const auto node = signing_key::from_seed(seed);
  watch_grant out{who, ends, step, node.public_half(), {}};
  out.signature = node.sign(label::grant, grant_content(cluster, out));
  return out;
}
inline bytes granted(const cluster_id& cluster, const permalink& who, std::uint64_t step, wall_ms ends) {
  return watch_granted_entry(grant_of(cluster, who, step, ends));
}

} // namespace signet::testing
