#pragma once
// Sockets for commands, which may block.

#include "messages/util/descriptor.hpp"
#include "storage/setup/addresses.hpp"

#include <chrono>

namespace signet {

/// It applies to each read and write.
void set_socket_timeout(int socket, std::chrono::milliseconds timeout);
result<descriptor> connect_to(const endpoint& at, std::chrono::milliseconds timeout);
/// Accepting does not block.
result<descriptor> listen_at(const endpoint& at);

} // namespace signet
