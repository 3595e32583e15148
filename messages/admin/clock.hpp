#pragma once
// POST /clock, and the clock in the status of a node.

#include "messages/admin/endpoint.hpp"

namespace signet::admin::clock {

struct jump {
  std::int64_t by_s{}, for_s{}, ended_s_ago{};
  SIGNET_JSON_FIELDS(by_s, for_s, ended_s_ago)
};

struct peer {
  std::string node{};
  double machine_ahead_s{};
  SIGNET_JSON_FIELDS(node, machine_ahead_s)
};

struct state {
  std::int64_t time_ms{}, machine_ms{};
  double machine_ahead_s{};
  bool synchronised{}, alone{}, asks{};
  std::vector<peer> others{};
  std::optional<std::int64_t> since_s{}; ///< while the node does not follow the machine's clock
  std::optional<jump> last_jump{};
  SIGNET_JSON_FIELDS(time_ms, machine_ms, machine_ahead_s, synchronised, alone, asks, others, since_s, last_jump)
};

struct accepted {
  std::string node{};
  std::uint64_t time_ms{};
  double moved_by_s{};
  SIGNET_JSON_FIELDS(node, time_ms, moved_by_s)
};

inline constexpr std::string_view path = "/clock";
/// Confirms that the clock of this machine is right.
inline constexpr endpoint<empty_object, accepted> accept{path, "accept"};

} // namespace signet::admin::clock
