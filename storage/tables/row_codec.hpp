#pragma once
// ROW CODEC: the bytes of a key or a value are its fields, in the order in which its struct declares them. So that
// order is the format on disk. For the files that hold the codecs of tables.hpp, and nobody else.
//
//   integer, enum    big-endian, of its own width         bool     one byte, 0 or 1
//   id               its bytes                            struct   its fields
//   text, bytes      length u16 before it; as the last field of a row: to the end, without a length
// Any other type has a specialisation of own_field.

#include "storage/tables/row_parts.hpp"
#include "storage/tables/row_reader.hpp"

#include <tuple>

namespace signet::storage {

/// static void write(bytes&, const T&); static void read(reader&, T&).
template <class T>
struct own_field {};
/// False: its last field has a length, too.
template <class Row>
inline constexpr bool ends_open = true;

template <>
struct own_field<leaf_list> {
  static void write(bytes& out, const leaf_list& what) { what.encode(out); }
  static void read(reader& in, leaf_list& what) {
    auto found = leaf_list::decode(in.raw(2 + std::size_t{4} * reader{in}.u16()));
    in.insist(found.has_value());
    if (found)
      what = std::move(*found);
  }
};

namespace codec {

struct any_field {
  template <class T>
  operator T() const;
};
/// The most that it can be made of.
template <class Row, class... Fields>
consteval std::size_t count_fields() {
  if constexpr (requires { Row{Fields{}..., any_field{}}; })
    return count_fields<Row, Fields..., any_field>();
  else
    return sizeof...(Fields);
}

template <class Row>
auto fields_of(Row& row) {
  constexpr auto count = count_fields<std::remove_const_t<Row>>();
#define SIGNET_FIELDS(n, ...)                                                                                          \
  if constexpr (count == (n)) {                                                                                        \
    auto& [__VA_ARGS__] = row;                                                                                         \
    return std::tie(__VA_ARGS__);                                                                                      \
  }
  SIGNET_FIELDS(1, a)
  SIGNET_FIELDS(2, a, b)
  SIGNET_FIELDS(3, a, b, c)
  SIGNET_FIELDS(4, a, b, c, d)
  SIGNET_FIELDS(5, a, b, c, d, e)
  SIGNET_FIELDS(6, a, b, c, d, e, f)
  SIGNET_FIELDS(7, a, b, c, d, e, f, g)
  SIGNET_FIELDS(8, a, b, c, d, e, f, g, h)
  SIGNET_FIELDS(9, a, b, c, d, e, f, g, h, i)
#undef SIGNET_FIELDS
}

/// visit(field, whether it reaches to the end of the row)
template <class Row, class Visit>
void each_field(Row& row, bool last, Visit visit) {
  std::apply(
      [&](auto&... field) {
        auto left = sizeof...(field);
        (visit(field, --left == 0 && last), ...);
      },
      fields_of(row));
}

template <class T>
concept is_id = requires(const T& x) {
  x.is_zero();
};
template <class T>
concept is_run = std::same_as<T, std::string> || std::same_as<T, bytes> || std::same_as<T, bytes_view>;

inline void add(bytes& out, bytes_view what) { append(out, what); }
inline void add(key_bytes& out, bytes_view what) { out.raw(what); }

template <class Out, class T>
void write(Out& out, const T& what, bool last) {
  if constexpr (requires { &own_field<T>::write; }) {
    own_field<T>::write(out, what);
  } else if constexpr (std::is_scalar_v<T>) {
    std::array<std::uint8_t, sizeof(T)> raw{};
    for (std::size_t i = 0; i < raw.size(); ++i)
      raw[i] = static_cast<std::uint8_t>(static_cast<std::uint64_t>(what) >> 8 * (raw.size() - 1 - i));
    add(out, raw);
  } else if constexpr (is_id<T>) {
    add(out, what.view());
  } else if constexpr (is_run<T>) {
    if (!last)
      codec::write(out, static_cast<std::uint16_t>(what.size()), false);
    add(out, {reinterpret_cast<const std::uint8_t*>(what.data()), what.size()});
  } else {
    each_field(what, last, [&](const auto& field, bool open) { codec::write(out, field, open); });
  }
}

template <class T>
void read(reader& in, T& what, bool last) {
  if constexpr (requires { &own_field<T>::read; }) {
    own_field<T>::read(in, what);
  } else if constexpr (std::same_as<T, bool>) {
    what = in.flag();
  } else if constexpr (std::is_scalar_v<T>) {
    std::uint64_t number = 0;
    for (const auto byte : in.raw(sizeof(T)))
      number = number << 8 | byte;
    what = static_cast<T>(number);
  } else if constexpr (is_id<T>) {
    what = in.as<T>();
  } else if constexpr (is_run<T>) {
    const auto raw = last ? in.rest() : in.raw(in.u16());
    what = T(raw.begin(), raw.end());
  } else {
    each_field(what, last, [&](auto& field, bool open) { codec::read(in, field, open); });
  }
}

} // namespace codec

/// Defines encode and decode of a key or a value. Behind it may stand what must hold of a `row` that was read.
#define SIGNET_KEY(type, ...) SIGNET_CODEC(type, key_bytes, true __VA_OPT__(&&(__VA_ARGS__)))
#define SIGNET_VALUE(type, ...) SIGNET_CODEC(type, bytes, true __VA_OPT__(&&(__VA_ARGS__)))
#define SIGNET_CODEC(type, buffer, sound)                                                                              \
  void type::encode(buffer& out) const { codec::write(out, *this, ends_open<type>); }                                  \
  std::optional<type> type::decode(bytes_view raw) {                                                                   \
    reader in{raw};                                                                                                    \
    type row;                                                                                                          \
    codec::read(in, row, ends_open<type>);                                                                             \
    return (sound) ? whole(in, std::move(row)) : std::nullopt;                                                         \
  }

} // namespace signet::storage
