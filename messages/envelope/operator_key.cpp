#include "messages/envelope/operator_key.hpp"

#include "messages/envelope/passphrase.hpp"
#include "messages/envelope/secret_file.hpp"

#include <algorithm>
#include <sodium.h>

namespace signet {
namespace {

constexpr std::string_view key_file_head = "signet-key-v1 ", lock_head = "signet-lock-v1";
constexpr std::string_view by_key = "signet-lock-v1 key ", by_passphrase = "signet-lock-v1 passphrase ";

} // namespace

status operator_key::make_key_file(const std::filesystem::path& file, random_source& random) {
  const auto key = data_key::generate(random);
  secret_bytes text{key_file_head.size() + 2 * data_key::size + 1};
  auto* at = reinterpret_cast<char*>(text.span().data());
  at = std::copy(key_file_head.begin(), key_file_head.end(), at);
  sodium_bin2hex(at, 2 * data_key::size + 1, key.raw().data(), data_key::size);
  text.span().back() = '\n';
  return write_secret_file(file, text.view());
}

result<operator_key> operator_key::from_text(bytes_view text) {
  const auto line = as_text(text).substr(0, as_text(text).find('\n'));
  if (!line.starts_with(key_file_head.substr(0, key_file_head.size() - 1)))
    return operator_key{secret_bytes::copy_of(as_bytes(line))};
  secret_bytes raw{data_key::size};
  std::size_t decoded = 0;
  if (line.size() != key_file_head.size() + 2 * data_key::size || !line.starts_with(key_file_head) ||
      sodium_hex2bin(raw.span().data(), raw.span().size(), line.data() + key_file_head.size(), 2 * data_key::size, nullptr, &decoded,
                     nullptr) != 0 ||
      decoded != data_key::size)
    return fail(ec::malformed, "the key file is truncated or modified; use a backup copy of it");
  return operator_key{data_key::from_bytes(raw.view().first<data_key::size>())};
}

void operator_key::also_try(bytes_view spelling) {
  if (spelling.size() < passphrase_bytes_min)  // it cannot have locked anything
    return;
  const auto is_same = [&](const secret_bytes& known) { return std::ranges::equal(known.view(), spelling); };
  if (!as_text(spelling).starts_with(key_file_head) && !(passphrase_ && is_same(*passphrase_)) && std::ranges::none_of(spellings_, is_same))
    spellings_.push_back(secret_bytes::copy_of(spelling));
}

status operator_key::check_can_lock() const { return forbidden_.empty() ? status{} : fail(ec::configuration, forbidden_); }

result<std::string> operator_key::lock(const data_key& what, random_source& random) const {
  if (auto allowed = check_can_lock(); !allowed)
    return std::unexpected(allowed.error());
  if (key_)
    return std::string{by_key} + to_hex(key_->encrypt(as_bytes(lock_head), what.raw(), random));
  const auto locked = lock_secret(*passphrase_, what.raw(), random);
  return locked ? result<std::string>{std::string{by_passphrase} + to_hex(*locked)} : std::unexpected(locked.error());
}

result<data_key> operator_key::unlock(std::string_view lock) const {
  auto opened = open_lock(lock);
  if (!opened && opened.error().code == ec::configuration && !forbidden_.empty())
    return fail(opened.error(), opened.error().context + "; " + forbidden_);
  if (opened && on_outdated_lock_ && (!forbidden_.empty() || is_key_file() != lock.starts_with(by_key)))
    on_outdated_lock_();
  return opened;
}

result<data_key> operator_key::open_lock(std::string_view lock) const {
  const bool wants_key = lock.starts_with(by_key);
  const auto box = wants_key || lock.starts_with(by_passphrase) ? from_hex(lock.substr((wants_key ? by_key : by_passphrase).size()))
                                                                : std::nullopt;
  if (!box)
    return fail(ec::malformed, "not an encrypted data key, or written by a newer version of signet");
  if (wants_key && !key_)
    return fail(ec::configuration, "it was encrypted with a key file, and this is a passphrase");
  auto opened = wants_key ? key_->decrypt(as_bytes(lock_head), *box) : std::nullopt;
  if (wants_key && !opened)
    return fail(ec::configuration, "this key does not decrypt it");
  if (!wants_key) {
    auto unlocked = key_ ? fail(ec::configuration, "it was encrypted with a passphrase, and this is a key file") : unlock_secret(*passphrase_, *box);
    for (auto other = spellings_.begin(); !unlocked && other != spellings_.end(); ++other)
      if (auto fits = unlock_secret(*other, *box))
        unlocked = std::move(fits);
    if (!unlocked)
      return std::unexpected(unlocked.error());
    opened = std::move(*unlocked);
  }
  if (opened->view().size() != data_key::size)
    return fail(ec::malformed, "the decrypted contents are not a data key");
  return data_key::from_bytes(opened->view().first<data_key::size>());
}

} // namespace signet
