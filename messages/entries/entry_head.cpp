// Time and kind of an entry, without reading the rest.
#include "messages/entries/entries.hpp"
#include "messages/entries/redaction.hpp"

namespace signet {
namespace {

// A flat message of one segment: segment count - 1 (u32 = 0), segment size (u32), root pointer (word), then the root's
// data section, whose first word is timeMs (@0 :UInt64). All little-endian.
constexpr std::size_t time_offset = 16;
// The word behind it begins with the number of the union's member (u16).
constexpr std::size_t kind_offset = time_offset + 8;

/// Whether the root pointer is a struct right behind it with at least one data word.
bool has_time(bytes_view entry) {
  if (entry.size() < time_offset + 8 || entry.size() % 8 != 0)
    return false;
  auto u32 = [&](std::size_t at) {
    return static_cast<std::uint32_t>(entry[at]) | static_cast<std::uint32_t>(entry[at + 1]) << 8 |
           static_cast<std::uint32_t>(entry[at + 2]) << 16 | static_cast<std::uint32_t>(entry[at + 3]) << 24;
  };
  return u32(0) == 0 && u32(4) == (entry.size() - 8) / 8 && u32(8) == 0 && (u32(12) & 0xffff) >= 1;
}

} // namespace

status set_entry_time(std::span<std::uint8_t> entry, wall_ms time) {
  if (!has_time(entry))
    return fail(ec::malformed, "not a log entry of one segment");
  for (std::size_t i = 0; i < 8; ++i)
    entry[time_offset + i] = static_cast<std::uint8_t>(value(time) >> 8 * i);
  return {};
}
result<wall_ms> entry_time(bytes_view entry) {
  entry = trailer_of(entry) ? bare_entry(entry) : entry;
  if (!has_time(entry))
    return fail(ec::malformed, "not a log entry of one segment");
  std::uint64_t time = 0;
  for (std::size_t i = 0; i < 8; ++i)
    time |= static_cast<std::uint64_t>(entry[time_offset + i]) << 8 * i;
  return wall_ms{time};
}
std::optional<std::uint16_t> entry_kind_number(bytes_view entry) {
  entry = bare_entry(entry);
  if (!has_time(entry) || entry.size() < kind_offset + 8)
    return std::nullopt;
  const bool has_kind =
      (static_cast<unsigned>(entry[12]) | static_cast<unsigned>(entry[13]) << 8) >= 2; // words of data
  return has_kind ? static_cast<std::uint16_t>(entry[kind_offset] | entry[kind_offset + 1] << 8) : std::uint16_t{0};
}

} // namespace signet
