#pragma once
// What keys and values of several tables are made of.

#include "storage/lmdb/environment.hpp"

#include <boost/container/small_vector.hpp>

#include <array>
#include <optional>
#include <string>

namespace signet::storage {

/// A key being written: on the stack, no heap. Longest: session_ends, 8 + 32 + 128; LMDB takes 511.
class key_bytes {
public:
  void u16(std::uint16_t x);
  void u32(std::uint32_t x);
  void u64(std::uint64_t x);
  void raw(bytes_view x);
  bytes_view view() const { return {raw_.data(), size_}; }
  operator bytes_view() const { return view(); }

private:
  std::array<std::uint8_t, 360> raw_;
  std::size_t size_ = 0;
};

/// Some leaves of one batch, rising: ranges {first, count}. Bytes: range count u16 ‖ ranges × { first u16 ‖ count u16 }.
struct leaf_range {
  std::uint16_t first = 0, count = 0;
  bool operator==(const leaf_range&) const = default;
};
class leaf_list {
public:
  /// `leaf` is larger than all leaves so far.
  void add(std::uint16_t leaf);
  std::size_t size() const { return size_; }
  /// The i-th leaf, i < size().
  std::uint16_t at(std::size_t i) const;
  auto begin() const { return ranges_.begin(); }
  auto end() const { return ranges_.end(); }
  bool operator==(const leaf_list&) const = default;
  void encode(bytes& out) const;
  static std::optional<leaf_list> decode(bytes_view raw);

private:
  boost::container::small_vector<leaf_range, 4> ranges_;
  std::size_t size_ = 0;
};

/// A name: 1 to 64 bytes of text.
struct name_key {
  std::string name;
  bool operator==(const name_key&) const = default;
  void encode(key_bytes& out) const;
  static std::optional<name_key> decode(bytes_view raw);
};

/// Free bytes; a view into the map as long as the row lives.
struct raw_value {
  bytes_view raw;
  void encode(bytes& out) const { append(out, raw); }
  static std::optional<raw_value> decode(bytes_view raw) { return raw_value{raw}; }
};

/// No bytes: the key says everything.
struct empty_value {
  bool operator==(const empty_value&) const = default;
  void encode(bytes&) const {}
  static std::optional<empty_value> decode(bytes_view raw) {
    return raw.empty() ? std::optional<empty_value>{empty_value{}} : std::nullopt;
  }
};

/// An id alone as a key.
template <class Id>
struct id_key {
  Id id;
  bool operator==(const id_key&) const = default;
  void encode(key_bytes& out) const { out.raw(id.view()); }
  static std::optional<id_key> decode(bytes_view raw) {
    auto found = Id::from(raw);
    return found ? std::optional<id_key>{id_key{*found}} : std::nullopt;
  }
};

} // namespace signet::storage
