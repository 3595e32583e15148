#include "messages/bytes.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <sodium.h>

namespace signet {

std::string to_hex(bytes_view raw) {
  std::string out(2 * raw.size(), '\0');
  sodium_bin2hex(out.data(), out.size() + 1, raw.data(), raw.size());
  return out;
}

std::optional<bytes> from_hex(std::string_view text) {
  if (text.empty()) // libsodium takes no null pointer
    return bytes{};
  bytes out((text.size() + 1) / 2);
  if (sodium_hex2bin(out.data(), out.size(), text.data(), text.size(), nullptr, nullptr, nullptr) != 0)
    return std::nullopt;
  return out;
}

std::string to_base64url(bytes_view raw) {
  constexpr int variant = sodium_base64_VARIANT_URLSAFE_NO_PADDING;
  std::string out(sodium_base64_encoded_len(raw.size(), variant) - 1, '\0');
  sodium_bin2base64(out.data(), out.size() + 1, raw.data(), raw.size(), variant);
  return out;
}

std::optional<bytes> from_base64url(std::string_view text) {
  if (text.empty()) // as above
    return bytes{};
  // Where char is signed, libsodium 1.0.18 decodes every byte above 127 as "_".
  if (text.size() % 4 == 1 || std::ranges::any_of(as_bytes(text), [](std::uint8_t c) { return c > 127; }))
    return std::nullopt;
  bytes out(text.size() * 3 / 4);
  if (sodium_base642bin(out.data(), out.size(), text.data(), text.size(), nullptr, nullptr, nullptr,
                        sodium_base64_VARIANT_URLSAFE_NO_PADDING) != 0)
    return std::nullopt;
  return out;
}

namespace {
template <class Number>
void append_big_endian(bytes& out, Number value) {
  if constexpr (std::endian::native == std::endian::little)
    value = std::byteswap(value);
  append(out, std::bit_cast<std::array<std::uint8_t, sizeof value>>(value));
}
} // namespace

void append_u16(bytes& out, std::uint16_t value) { append_big_endian(out, value); }
void append_u32(bytes& out, std::uint32_t value) { append_big_endian(out, value); }
void append_u64(bytes& out, std::uint64_t value) { append_big_endian(out, value); }
void append(bytes& out, bytes_view raw) {
  // When insert() has to grow the vector, libstdc++ moves the old contents byte by byte.
  if (raw.size() > out.capacity() - out.size())
    out.reserve(out.size() + std::max(out.size(), raw.size()));
  out.insert(out.end(), raw.begin(), raw.end());
}

std::uint16_t read_u16(const std::uint8_t* at) { return static_cast<std::uint16_t>(at[0] << 8 | at[1]); }
std::uint32_t read_u32(const std::uint8_t* at) {
  return static_cast<std::uint32_t>(read_u16(at)) << 16 | read_u16(at + 2);
}
std::uint64_t read_u64(const std::uint8_t* at) {
  return static_cast<std::uint64_t>(read_u32(at)) << 32 | read_u32(at + 4);
}

} // namespace signet
