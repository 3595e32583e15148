#pragma once
// PROBE: who stands at the address of another node? Shakes hands as a link does, says nothing of the cluster, and hangs up. The
// other node writes nothing down, unless it does not know the key.

#include "actors/links/tls.hpp"
#include "storage/setup/settings.hpp"

#include <chrono>

namespace signet {

struct link_probe {
  std::optional<public_key> key;  ///< of whoever answers; none: nobody does, or no node
  bool refused = false;           ///< it does not take this node's key
  std::string problem;            ///< in the words of the system or of OpenSSL
};

/// The process ignores SIGPIPE. Blocks: `patience` for each step (connect, handshake), and a part of it to hear a refusal, which TLS 1.3 tells late.
link_probe probe_link(const endpoint& at, const link_tls& self, std::chrono::milliseconds patience);

} // namespace signet
