#pragma once
// Rows taken apart: for the files that hold the codecs of tables.hpp, and nobody else.

#include "messages/ids.hpp"

#include <string>
#include <utility>

namespace signet::storage {

/// Takes a row apart from the front. After the first miss everything is a miss.
class reader {
public:
  explicit reader(bytes_view raw) : rest_{raw} {}

  std::uint8_t u8() { return take(1) ? taken_[0] : std::uint8_t{0}; }
  std::uint16_t u16() { return take(2) ? read_u16(taken_.data()) : std::uint16_t{0}; }
  std::uint32_t u32() { return take(4) ? read_u32(taken_.data()) : 0U; }
  std::uint64_t u64() { return take(8) ? read_u64(taken_.data()) : 0U; }
  /// 0 or 1: any other byte would not be written again, so it is a miss.
  bool flag() {
    const auto byte = u8();
    good_ = good_ && byte <= 1;
    return byte == 1;
  }
  template <number E>
  E as() { return static_cast<E>(u64()); }
  template <class Id>
  Id as() {
    Id out;
    if (take(Id::size))
      std::copy(taken_.begin(), taken_.end(), out.raw.begin());
    return out;
  }
  bytes_view raw(std::size_t n) { return take(n) ? taken_ : bytes_view{}; }
  bytes_view rest() {
    auto out = rest_;
    rest_ = {};
    return out;
  }
  void insist(bool holds) { good_ = good_ && holds; }
  bool good() const { return good_; }
  /// Nothing missing and nothing left over.
  bool done() const { return good_ && rest_.empty(); }

private:
  bool take(std::size_t n) {
    good_ = good_ && rest_.size() >= n;
    if (!good_)
      return false;
    taken_ = rest_.first(n);
    rest_ = rest_.subspan(n);
    return true;
  }
  bytes_view rest_, taken_;
  bool good_ = true;
};

template <class T>
std::optional<T> whole(const reader& in, T&& out) {
  return in.done() ? std::optional<T>{std::forward<T>(out)} : std::nullopt;
}

inline void append_field(bytes& out, bytes_view field) {
  append_u16(out, static_cast<std::uint16_t>(field.size()));
  append(out, field);
}
inline std::string text_field(reader& in) { return std::string{as_text(in.raw(in.u16()))}; }

} // namespace signet::storage
