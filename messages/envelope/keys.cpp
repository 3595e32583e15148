#include "messages/envelope/keys.hpp"

#include "messages/envelope/data_key.hpp"

#include <algorithm>
#include <array>
#include <new>
#include <optional>
#include <sodium.h>
#include <string>

namespace signet {
namespace {
static_assert(public_key::size == crypto_sign_PUBLICKEYBYTES && signature::size == crypto_sign_BYTES &&
              signing_key::seed_size == crypto_sign_SEEDBYTES);

/// Prefix and parts as one string: on the stack if it is short, as nearly everything that is signed is.
class signed_content {
public:
  signed_content(label which, std::initializer_list<bytes_view> parts) {
    const auto head = as_bytes(prefix(which));
    size_ = head.size();
    for (const auto part : parts)
      size_ += part.size();
    if (size_ > few_.size())
      many_.resize(size_);
    auto* at = std::copy(head.begin(), head.end(), many_.empty() ? few_.data() : many_.data());
    for (const auto part : parts)
      at = std::copy(part.begin(), part.end(), at);
  }
  const std::uint8_t* data() const { return many_.empty() ? few_.data() : many_.data(); }
  std::size_t size() const { return size_; }

private:
  std::array<std::uint8_t, 512> few_;
  bytes many_;
  std::size_t size_;
};

/// A seed file is one line: a head, then in hex the seed itself, or a box of it (data_key.hpp) about the name of the file.
constexpr std::string_view clear_head = "signet-seed-v1 ", encrypted_head = "signet-seed-v2 ";
constexpr std::size_t box_size = signing_key::seed_size + data_key::box_overhead;
constexpr std::size_t file_size_max = encrypted_head.size() + 2 * box_size + 1;

secret_bytes seed_line(std::string_view head, bytes_view content) {
  secret_bytes out{head.size() + 2 * content.size() + 1};
  auto* at = std::copy(head.begin(), head.end(), reinterpret_cast<char*>(out.span().data()));
  sodium_bin2hex(at, 2 * content.size() + 1, content.data(), content.size());
  out.span().back() = '\n';
  return out;
}
/// Nothing: not exactly `size` bytes in hex behind this head, and the end of the line.
std::optional<secret_bytes> read_seed_line(bytes_view line, std::string_view head, std::size_t size) {
  if (line.size() != head.size() + 2 * size + 1 || !as_text(line).starts_with(head) || line.back() != '\n')
    return std::nullopt;
  secret_bytes out{size};
  std::size_t decoded = 0;
  const bool good = sodium_hex2bin(out.span().data(), size, as_text(line).data() + head.size(), 2 * size, nullptr, &decoded, nullptr) == 0;
  return good && decoded == size ? std::optional{std::move(out)} : std::nullopt;
}
} // namespace

void signing_key::wipe::operator()(std::uint8_t* memory) const noexcept { sodium_free(memory); }

signing_key signing_key::from_seed(std::span<const std::uint8_t, seed_size> seed) {
  if (sodium_init() < 0)
    throw std::bad_alloc{};
  signing_key out;
  out.secret_.reset(static_cast<std::uint8_t*>(sodium_malloc(seed_size + crypto_sign_SECRETKEYBYTES)));
  if (!out.secret_)
    throw std::bad_alloc{};
  std::copy(seed.begin(), seed.end(), out.secret_.get());
  crypto_sign_seed_keypair(out.public_.raw.data(), out.secret_.get() + seed_size, out.secret_.get());
  sodium_mprotect_readonly(out.secret_.get());
  return out;
}

signing_key signing_key::generate(random_source& random) {
  std::array<std::uint8_t, seed_size> seed;
  random.fill(seed);
  auto out = from_seed(seed);
  sodium_memzero(seed.data(), seed.size());
  return out;
}

signature signing_key::sign(label which, std::initializer_list<bytes_view> parts) const {
  const signed_content content{which, parts};
  signature out;
  crypto_sign_detached(out.raw.data(), nullptr, content.data(), content.size(), secret_.get() + seed_size);
  return out;
}

result<signing_key> signing_key::load(const std::filesystem::path& file, const data_key* encrypted_by) {
  const auto line = read_secret_file(file, file_size_max);
  if (!line)
    return line.error().code == ec::malformed ? fail(ec::malformed, file.string() + " is not a seed file") : std::unexpected(line.error());
  auto seed = read_seed_line(line->view(), clear_head, seed_size);
  if (const auto box = read_seed_line(line->view(), encrypted_head, box_size)) {
    if (encrypted_by == nullptr)
      return fail(ec::configuration, file.string() + " is encrypted; specify the key of this data directory: --key-file FILE");
    seed = encrypted_by->decrypt(as_bytes(file.filename().string()), box->view());
    if (!seed)
      return fail(ec::configuration, file.string() + " was encrypted for another data directory, or has been changed; put back the copy "
                                       "that belongs to the data.key beside it");
  }
  if (!seed)
    return fail(ec::malformed, file.string() + " is not a seed file");
  return from_seed(seed->view().first<seed_size>());
}

status signing_key::save(const std::filesystem::path& file, const data_key* encrypt_by, standing_file other) const {
  const bytes_view seed{secret_.get(), seed_size};
  if (encrypt_by == nullptr)
    return write_secret_file(file, seed_line(clear_head, seed).view(), other);
  const auto box = encrypt_by->encrypt(as_bytes(file.filename().string()), seed, system_random());
  return write_secret_file(file, seed_line(encrypted_head, box).view(), other);
}

result<signing_key> signing_key::load_or_make(const std::filesystem::path& file, random_source& random, const data_key* encrypted_by) {
  auto found = load(file, encrypted_by);
  if (found || found.error().code != ec::not_found)
    return found;
  auto made = generate(random);
  auto saved = made.save(file, encrypted_by);
  if (saved)
    return made;
  if (saved.error().code == ec::already_exists)
    return load(file, encrypted_by);  // another process was faster
  return std::unexpected(saved.error());
}

root_secret root_secret::generate(random_source& random) { return root_secret{signing_key::generate(random)}; }

root_secret root_secret::from_bytes(std::span<const std::uint8_t, signing_key::seed_size> secret) {
  return root_secret{signing_key::from_seed(secret)};
}

result<root_secret> root_secret::load(const std::filesystem::path& file, const data_key* encrypted_by) {
  auto held = signing_key::load(file, encrypted_by);
  if (!held)
    return std::unexpected(held.error());
  return root_secret{std::move(*held)};
}

signing_key root_secret::derive(std::uint8_t purpose, std::string_view name) const {
  const bytes_view secret{held_.secret_.get(), signing_key::seed_size};
  auto seed = hash(label::derived_key, {secret, bytes_view{&purpose, 1}, as_bytes(name)});
  auto out = signing_key::from_seed(seed.raw);
  sodium_memzero(seed.raw.data(), seed.raw.size());
  return out;
}

void root_secret::copy_to(std::span<std::uint8_t, signing_key::seed_size> out) const {
  std::copy_n(held_.secret_.get(), signing_key::seed_size, out.data());
}

bool verify(const public_key& who, label which, std::initializer_list<bytes_view> parts, const signature& proof) {
  const signed_content content{which, parts};
  return crypto_sign_verify_detached(proof.raw.data(), content.data(), content.size(), who.raw.data()) == 0;
}

bool is_valid_public_key(const public_key& key) {
  return crypto_core_ed25519_is_valid_point(key.raw.data()) == 1;
}

} // namespace signet
