#pragma once
// A WebSocket on top of another transport. Beast does the handshake and the framing.

#include "clients/cpp/transport.hpp"

namespace signet::client_core {

result<std::unique_ptr<client_transport>> open_websocket_transport(std::unique_ptr<client_transport> below,
                                                                   const node_url& url, deadline until);

} // namespace signet::client_core
