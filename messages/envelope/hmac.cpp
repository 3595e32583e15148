#include "messages/envelope/hmac.hpp"

#include <sodium.h>

namespace signet {

struct hmac_sha256::state : crypto_auth_hmacsha256_state {};

hmac_sha256::hmac_sha256(bytes_view key) : state_{std::make_unique<state>()} {
  crypto_auth_hmacsha256_init(state_.get(), key.data(), key.size());
}

hmac_sha256::~hmac_sha256() { sodium_memzero(state_.get(), sizeof(state)); }

hmac_sha256& hmac_sha256::add(bytes_view part) {
  if (!part.empty())
    crypto_auth_hmacsha256_update(state_.get(), part.data(), part.size());
  return *this;
}

digest hmac_sha256::finish() {
  digest out;
  crypto_auth_hmacsha256_final(state_.get(), out.raw.data());
  return out;
}

bool are_equal_secrets(const digest& one, const digest& other) {
  return sodium_memcmp(one.raw.data(), other.raw.data(), digest::size) == 0;
}

digest plain_sha256(bytes_view content) {
  digest out;
  crypto_hash_sha256(out.raw.data(), content.data(), content.size());
  return out;
}

} // namespace signet
