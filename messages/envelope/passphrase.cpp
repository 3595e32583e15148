#include "messages/envelope/passphrase.hpp"

#include <sodium.h>

namespace signet {
namespace {

constexpr std::uint8_t version = 1;
constexpr std::size_t salt_at = 1, nonce_at = salt_at + crypto_pwhash_SALTBYTES, box_at = nonce_at + crypto_secretbox_NONCEBYTES;
constexpr unsigned long long passes = 3;
constexpr std::size_t memory_bytes = 256U << 20;

result<secret_bytes> key_of(const secret_bytes& passphrase, const std::uint8_t* salt) {
  secret_bytes out{crypto_secretbox_KEYBYTES};
  const auto text = passphrase.view();
  if (crypto_pwhash(out.span().data(), out.span().size(), reinterpret_cast<const char*>(text.data()), text.size(), salt, passes,
                    memory_bytes, crypto_pwhash_ALG_ARGON2ID13) != 0)
    return fail(ec::overloaded, "deriving a key from a passphrase needs 256 MiB of memory, which is not available");
  return out;
}

} // namespace

result<bytes> lock_secret(const secret_bytes& passphrase, bytes_view secret, random_source& random) {
  if (passphrase.view().size() < passphrase_bytes_min)
    return fail(ec::configuration, "a passphrase needs " + std::to_string(passphrase_bytes_min) + " characters or more");
  bytes out(box_at + crypto_secretbox_MACBYTES + secret.size());
  out[0] = version;
  random.fill(std::span{out}.subspan(salt_at, box_at - salt_at));
  auto key = key_of(passphrase, out.data() + salt_at);
  if (!key)
    return std::unexpected(key.error());
  crypto_secretbox_easy(out.data() + box_at, secret.data(), secret.size(), out.data() + nonce_at, key->view().data());
  return out;
}

result<secret_bytes> unlock_secret(const secret_bytes& passphrase, bytes_view locked) {
  if (!locked.empty() && locked[0] != version)
    return fail(ec::wrong_format, "encrypted in a newer format; use the version of signet that wrote it");
  if (locked.size() < box_at + crypto_secretbox_MACBYTES)
    return fail(ec::malformed, "the encrypted data is truncated");
  auto key = key_of(passphrase, locked.data() + salt_at);
  if (!key)
    return std::unexpected(key.error());
  secret_bytes out{locked.size() - box_at - crypto_secretbox_MACBYTES};
  if (crypto_secretbox_open_easy(out.span().data(), locked.data() + box_at, locked.size() - box_at, locked.data() + nonce_at,
                                 key->view().data()) != 0)
    return fail(ec::configuration, "this passphrase does not decrypt it");
  return out;
}

} // namespace signet
