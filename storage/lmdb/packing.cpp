#include "storage/lmdb/packing.hpp"

#include <algorithm>
#include <array>
#include <capnp/serialize-packed.h>

namespace signet::storage {
namespace {

/// Larger values are mostly contents, and would only cost time.
constexpr std::size_t packed_bytes_max = 8'192;

std::size_t in_words(std::size_t size) { return (size + 7) / 8 * 8; }

} // namespace

void append_packed(bytes& out, bytes_view value) {
  if (!value.empty() && value.size() <= packed_bytes_max) {
    // Only written bytes are read. Without the attribute, the hardening flags clear 24 KiB for each row.
    alignas(8) __attribute__((uninitialized)) std::array<std::uint8_t, packed_bytes_max> words;
    __attribute__((uninitialized)) std::array<std::uint8_t, 2 * packed_bytes_max> room;
    std::ranges::copy(value, std::fill_n(words.begin(), in_words(value.size()) - value.size(), 0));
    kj::ArrayOutputStream sink{kj::arrayPtr(room.data(), room.size())};
    capnp::_::PackedOutputStream{sink}.write(words.data(), in_words(value.size()));
    if (const auto size = sink.getArray().size(); size < value.size()) {
      append(out, bytes_view{room}.first(size));
      return append_u16(out, static_cast<std::uint16_t>(value.size()));
    }
  }
  append(out, value);
  append_u16(out, 0);
}

std::optional<bytes_view> unpack(bytes_view packed, const std::function<std::uint8_t*(std::size_t)>& room_for) {
  if (packed.size() < 2)
    return std::nullopt;
  const auto body = packed.first(packed.size() - 2);
  const std::size_t size = read_u16(body.data() + body.size());
  if (size == 0)
    return body;
  auto* words = room_for(in_words(size));
  kj::ArrayInputStream source{kj::arrayPtr(body.data(), body.size())};
  try {
    capnp::_::PackedInputStream{source}.read(words, in_words(size));
  } catch (const kj::Exception&) {
    return std::nullopt;
  }
  return bytes_view{words, in_words(size)}.last(size);
}

} // namespace signet::storage
