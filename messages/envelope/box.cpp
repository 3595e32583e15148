#include "messages/envelope/box.hpp"

#include "messages/envelope/canonical.hpp"

#include <bit>
#include <sodium.h>

namespace signet {
namespace {

constexpr std::uint8_t box_for_devices = 1, box_for_group = 2, padding_mark = 0x80;
constexpr std::size_t key_hint_bytes = 4, sealed_key_bytes = digest::size + crypto_box_SEALBYTES,
                      box_slot_bytes = key_hint_bytes + sealed_key_bytes;
constexpr std::size_t box_frame_bytes = digest::size + crypto_aead_chacha20poly1305_ietf_ABYTES, padded_bytes_min = 256;
/// Leaves room for all other fields of a message.
constexpr std::size_t padded_box_bytes_max = body_bytes_max - 512;
constexpr std::array<std::uint8_t, crypto_aead_chacha20poly1305_ietf_NPUBBYTES> zero_nonce{};

digest derive_for_box(label which, const box_key& key, const message_header& at, const public_key& signer) {
  return hash(which, {key.secret.view(), at.cluster.view(), at.author.view(), at.recipient.view(), signer.view(),
                      big_endian(value(at.n)), at.previous.view(), big_endian(value(at.time)),
                      big_endian(value(at.expires)), key.head});
}

std::size_t padded_size(std::size_t size) {
  if (size <= padded_bytes_min)
    return padded_bytes_min;
  const auto unit = std::bit_floor(size) / 8;
  return (size + unit - 1) / unit * unit;
}

std::expected<digest, std::string_view> unseal(bytes_view slots, std::span<const encryption_secret> mine) {
  std::string_view problem = "not_for_this_device";
  for (; !slots.empty(); slots = slots.subspan(box_slot_bytes))
    for (const auto& each : mine) {
      if (!std::ranges::equal(slots.first(key_hint_bytes), each.key.view().first(key_hint_bytes)))
        continue;
      if (digest out; crypto_box_seal_open(out.raw.data(), &slots[key_hint_bytes], sealed_key_bytes,
                                           each.key.raw.data(), each.secret.view().data()) == 0)
        return out;
      problem = "bad_key";
    }
  return std::unexpected(problem);
}

} // namespace

encryption_secret::encryption_secret(secret_bytes from) : secret{std::move(from)} {
  crypto_scalarmult_base(key.raw.data(), secret.view().data());
}

result<box_key> make_box_key(std::span<const encryption_key> readers) {
  if (readers.empty() || readers.size() > box_readers_max)
    return fail(ec::malformed, "a private message must have 1 to 32 readers");
  box_key out{random_id<digest>(system_random()), {box_for_devices, static_cast<std::uint8_t>(readers.size())}};
  for (const auto& each : readers) {
    std::array<std::uint8_t, sealed_key_bytes> sealed{};
    if (crypto_box_seal(sealed.data(), out.secret.raw.data(), digest::size, each.raw.data()) != 0)
      return fail(ec::malformed, "the encryption key " + each.hex());
    append(out.head, each.view().first(key_hint_bytes));
    append(out.head, sealed);
  }
  return out;
}

bytes make_box(const box_key& key, const message_header& place, const public_key& signer, const box_contents& what) {
  const auto or_none = [](const link& id) { return id.is_zero() ? bytes_view{} : id.view(); };
  bytes plain;
  for (const auto field :
       {as_bytes(what.type), as_bytes(what.content_type), or_none(what.thread), or_none(what.reply_to)}) {
    plain.push_back(static_cast<std::uint8_t>(field.size()));
    append(plain, field);
  }
  append(plain, what.body);
  plain.push_back(padding_mark);
  plain.resize(std::max(plain.size(),
                        std::min(padded_size(plain.size()), padded_box_bytes_max - key.head.size() - box_frame_bytes)));

  auto out = key.head;
  append(out, derive_for_box(label::private_check, key, place, signer).view());
  const auto begin = out.size();
  out.resize(key.head.size() + box_frame_bytes + plain.size());
  crypto_aead_chacha20poly1305_ietf_encrypt(&out[begin], nullptr, plain.data(), plain.size(), nullptr, 0, nullptr,
                                            zero_nonce.data(),
                                            derive_for_box(label::private_key, key, place, signer).raw.data());
  return out;
}

std::optional<box_contents> parse_box_contents(bytes_view padded) {
  const auto end = as_text(padded).find_last_not_of('\0');
  if (end == std::string_view::npos || padded[end] != padding_mark)
    return std::nullopt;
  auto rest = padded.first(end);
  std::array<bytes_view, 4> fields;
  for (auto& field : fields) {
    if (rest.empty() || rest.size() <= rest[0])
      return std::nullopt;
    field = rest.subspan(1, rest[0]);
    rest = rest.subspan(1 + field.size());
  }
  box_contents out{std::string{as_text(fields[0])}, std::string{as_text(fields[1])}, {}, {}, to_bytes(rest)};
  if (!is_clean_text(fields[0], type_bytes_max) || !is_clean_text(fields[1], type_bytes_max) ||
      !optional_id(data_of(fields[2]), out.thread) || !optional_id(data_of(fields[3]), out.reply_to))
    return std::nullopt;
  return out;
}

std::expected<opened_box, std::string_view> open_box(bytes_view box, const message_header& place,
                                                     const public_key& signer, std::span<const encryption_secret> mine,
                                                     const box_key* known) {
  const auto refuse = [](std::string_view why) { return std::unexpected(why); };
  if (!box.empty() && box[0] != box_for_devices)
    return refuse(box[0] == box_for_group ? "not_for_this_device" : "unknown_format");
  const std::size_t count = box.size() < 2 ? 0 : box[1], head_bytes = 2 + count * box_slot_bytes;
  if (count == 0 || count > box_readers_max || box.size() < head_bytes + box_frame_bytes)
    return refuse("truncated");
  const bool is_known = known != nullptr && std::ranges::equal(known->head, box.first(head_bytes));
  const auto secret = is_known ? known->secret : unseal(box.subspan(2, head_bytes - 2), mine);
  if (!secret)
    return refuse(secret.error());
  box_key key{*secret, to_bytes(box.first(head_bytes))};
  if (sodium_memcmp(&box[head_bytes], derive_for_box(label::private_check, key, place, signer).raw.data(),
                    digest::size) != 0)
    return refuse("moved");
  const auto locked = box.subspan(head_bytes + digest::size);
  bytes plain(box.size() - head_bytes - box_frame_bytes);
  if (crypto_aead_chacha20poly1305_ietf_decrypt(plain.data(), nullptr, nullptr, locked.data(), locked.size(), nullptr,
                                                0, zero_nonce.data(),
                                                derive_for_box(label::private_key, key, place, signer).raw.data()) != 0)
    return refuse("damaged");
  auto contents = parse_box_contents(plain);
  if (!contents)
    return refuse("bad_contents");
  return opened_box{std::move(key), std::move(*contents)};
}

} // namespace signet
