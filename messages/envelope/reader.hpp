#pragma once
// READER RECORD: what one device can read, and with which key (docs/protocol.md, 16.1).

#include "messages/envelope/keys.hpp"

namespace signet {

/// X25519.
using encryption_key = id<struct encryption_key_tag, 32>;

struct reader_record {
  static constexpr std::size_t size = 181;
  static constexpr std::uint32_t reads_boxes = 1;

  permalink who;
  public_key device;
  std::uint64_t step = 0;
  wall_ms time{};
  std::uint32_t reads = 0;
  encryption_key key;
  signature proof{};

  bool operator==(const reader_record&) const = default;
  bool can_read() const { return (reads & reads_boxes) != 0; }
};

bytes encode(const reader_record& what);
/// Its form alone.
std::optional<reader_record> parse_reader(bytes_view raw);
reader_record signed_by(const signing_key& device, const cluster_id& cluster, reader_record what);
[[nodiscard]] bool verify(const reader_record& what, const cluster_id& cluster);

} // namespace signet
