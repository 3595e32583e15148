#pragma once
// A TCP connection with or without TLS. It holds one descriptor and no buffer, because a gateway has thousands.

#include "clients/cpp/transport.hpp"

namespace signet::client_core {

result<std::unique_ptr<client_transport>> open_socket_transport(const node_url& url, const tls_trust& trust,
                                                                deadline until, const connection_advice& advice);

} // namespace signet::client_core
