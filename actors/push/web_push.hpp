#pragma once
// The formats of Web Push: message encryption (RFC 8291) and VAPID (RFC 8292). The primitives are those of OpenSSL,
// and all functions throw std::runtime_error if it fails.

#include "messages/seams.hpp"

#include <memory>
#include <openssl/types.h>
#include <string>

namespace signet {

struct push_subscription {
  static constexpr std::size_t endpoint_bytes_max = 2'048, key_bytes = 65, auth_bytes = 16;
  std::string endpoint;
  bytes key; ///< an uncompressed point of P-256
  bytes auth;
  bool operator==(const push_subscription&) const = default;
  bool has_valid_keys() const;
};

class p256_key {
public:
  /// From 32 uniformly random bytes.
  explicit p256_key(bytes_view seed);
  const bytes& public_point() const { return point_; }
  bytes shared_secret(bytes_view other_point) const;
  /// ES256: r 32 ‖ s 32.
  bytes sign(bytes_view content) const;

private:
  bytes point_;
  std::shared_ptr<EVP_PKEY> key_;
};

/// One aes128gcm record. It has the same size for every text of up to 127 bytes.
bytes encrypt_push(const push_subscription& to, std::string_view text, random_source& random);
/// The value of the header Authorization.
std::string vapid_authorization(const p256_key& key, const std::string& origin, const std::string& contact,
                                wall_ms expires);

} // namespace signet
