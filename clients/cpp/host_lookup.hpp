#pragma once
// Finds the addresses of a host without blocking the caller's thread, which may run the fibers of many connections.

#include "clients/cpp/runtime.hpp"
#include "messages/errors.hpp"

#include <memory>
#include <netdb.h>

namespace signet::client_core {

using host_addresses = std::shared_ptr<const addrinfo>;

/// Waits through the runtime. Concurrent callers share one lookup, which continues after their deadlines.
result<host_addresses> look_up_host(const std::string& host, std::uint16_t port, deadline until);

} // namespace signet::client_core
