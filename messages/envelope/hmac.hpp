#pragma once
// HMAC-SHA256 from libsodium, for protocols of others that prescribe it.

#include "messages/ids.hpp"

#include <memory>

namespace signet {

class hmac_sha256 {
public:
  explicit hmac_sha256(bytes_view key);
  ~hmac_sha256();
  hmac_sha256& add(bytes_view part);
  hmac_sha256& add(std::string_view part) { return add(as_bytes(part)); }
  /// The object must not be used afterwards.
  digest finish();

private:
  struct state;
  std::unique_ptr<state> state_;
};

/// Compares in constant time.
bool are_equal_secrets(const digest& one, const digest& other);

/// For values that programs in other languages compute too.
digest plain_sha256(bytes_view content);

} // namespace signet
