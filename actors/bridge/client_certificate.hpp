#pragma once

#include <cstdint>
#include <string>

namespace signet {

/// What a TLS client has proved with a certificate from the listener's authority.
struct client_certificate {
  static constexpr std::size_t field_bytes_max = 64;

  std::string name{};        ///< its common name
  std::string serial{};      ///< hexadecimal; empty: the client has shown no certificate
  std::int64_t issued_s = 0; ///< the start of its validity, since 1970
};

} // namespace signet
