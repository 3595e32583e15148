#pragma once
// CONNECTION: one actor for each MQTT connection. It checks the login and the keep alive, and passes the packets to the
// account. It is not restarted: when it ends, its link is closed, and the client connects again.

#include "gateway/service/logins.hpp"

#include <caf/fwd.hpp>

namespace signet::gateway {

/// Of CONNECT, with its will.
inline constexpr std::size_t connect_bytes_max = 32 << 10;

caf::actor spawn_connection(caf::actor_system& system, login_checker& logins, const store& disk, client_link_ptr link);

} // namespace signet::gateway
