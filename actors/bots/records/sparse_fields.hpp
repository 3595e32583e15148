#pragma once
// A binary form for structs whose fields are mostly absent or small, as those of a journal are.
//
//   number    seven bits in each byte, the lowest first; the eighth says that another byte follows
//   struct    a number with a bit for each field that differs from its default, and then those fields
//   text      a number for each piece and then its bytes, until a number that says it is the last; see
//   sparse_fields.cpp list      its length, and then the elements. A map is a list of names and values variant   the
//   index of the alternative, and then that id        its bytes

#include "storage/tables/row_reader.hpp"

#include <algorithm>
#include <map>
#include <tuple>
#include <variant>

namespace signet::sparse {

/// Specialise it with `static auto of(auto& what)`, which ties the stored fields.
template <class Struct>
struct fields;

template <class T>
concept is_struct = requires(T& what) {
  fields<T>::of(what);
};
template <class T>
concept is_number = std::is_unsigned_v<T> || std::is_enum_v<T>;

void write_number(bytes& to, std::uint64_t number);
std::uint64_t read_number(storage::reader& in);
void write(bytes& to, const bytes& data);
void read(storage::reader& in, bytes& data);
void write(bytes& to, const std::string& text);
void read(storage::reader& in, std::string& text);
void write(bytes& to, const std::map<std::string, std::string, std::less<>>& texts);
void read(storage::reader& in, std::map<std::string, std::string, std::less<>>& texts);
template <is_struct T>
void write(bytes& to, const T& what);
template <is_struct T>
void read(storage::reader& in, T& what);

template <is_number T>
void write(bytes& to, T number) {
  write_number(to, static_cast<std::uint64_t>(number));
}
template <is_number T>
void read(storage::reader& in, T& number) {
  number = static_cast<T>(read_number(in));
}

template <std::size_t size>
void write(bytes& to, const std::array<std::uint8_t, size>& raw) {
  append(to, raw);
}
template <std::size_t size>
void read(storage::reader& in, std::array<std::uint8_t, size>& raw) {
  std::ranges::copy(in.raw(size), raw.begin());
}

template <class Tag, std::size_t size>
void write(bytes& to, const id<Tag, size>& what) {
  write(to, what.raw);
}
template <class Tag, std::size_t size>
void read(storage::reader& in, id<Tag, size>& what) {
  read(in, what.raw);
}

template <is_struct T>
void write(bytes& to, const std::vector<T>& list) {
  write_number(to, list.size());
  for (const auto& each : list)
    write(to, each);
}
template <is_struct T>
void read(storage::reader& in, std::vector<T>& list) {
  for (auto left = read_number(in); left > 0 && in.good(); --left)
    read(in, list.emplace_back());
}

template <class... Alternatives>
void write(bytes& to, const std::variant<Alternatives...>& what) {
  write_number(to, what.index());
  std::visit([&](const auto& alternative) { write(to, alternative); }, what);
}
template <class... Alternatives>
void read(storage::reader& in, std::variant<Alternatives...>& what) {
  const auto wanted = read_number(in);
  in.insist(wanted < sizeof...(Alternatives));
  std::uint64_t index = 0;
  ((index++ == wanted ? read(in, what.template emplace<Alternatives>()) : void()), ...);
}

template <class T>
bool is_default(const T& field, const T& usual) {
  return field == usual;
}
template <is_struct T>
bool is_default(const std::vector<T>& list, const std::vector<T>& /*usual*/) {
  return list.empty();
}

template <is_struct T>
void write(bytes& to, const T& what) {
  static const T defaults{};
  const auto all = fields<T>::of(what), usual = fields<T>::of(defaults);
  [&]<std::size_t... at>(std::index_sequence<at...>) {
    const std::uint64_t present = ((is_default(std::get<at>(all), std::get<at>(usual)) ? 0 : 1U << at) | ...);
    write_number(to, present);
    (((present >> at & 1U) != 0 ? write(to, std::get<at>(all)) : void()), ...);
  }
  (std::make_index_sequence<std::tuple_size_v<decltype(all)>>{});
}

/// Requires that `what` has its defaults.
template <is_struct T>
void read(storage::reader& in, T& what) {
  auto present = read_number(in);
  const auto read_if_present = [&](auto& field) {
    if ((std::exchange(present, present >> 1U) & 1U) != 0)
      read(in, field);
  };
  std::apply([&](auto&... each) { (read_if_present(each), ...); }, fields<T>::of(what));
  in.insist(present == 0);
}

} // namespace signet::sparse
