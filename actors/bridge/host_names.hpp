#pragma once
// Checks the Host header of a request, to prevent DNS rebinding.

#include <string_view>

namespace signet {

/// Host of an HTTP request, with or without a port: an address, or localhost? A page of the web can reach this machine
/// under a name of its own that it lets point here (DNS rebinding), and read the answer. It can do so with neither of
/// these.
bool is_address_or_localhost(std::string_view host);

} // namespace signet
