#pragma once
// TABLES: what an actor remembers beside its state, in rows that are ordered by their keys. Included by signet/bot.hpp.
//
// The node holds them. Where it cannot answer a read while the handler waits, the handler ends there and runs again.

#include "signet/typed.hpp"

#include <chrono>
#include <concepts>

namespace signet::bots {

/// Of a row or of an actor: a text of one line, a whole number, a person, a time, or several of these, {day, 9}. Keys
/// sort as their parts do. They stay in the log when contents go, so no names or addresses belong in them.
class typed_key {
public:
  template <class... Parts>
  typed_key(const Parts&... parts) {
    (add(parts), ...);
  }
  /// Its parts, from 0. Throw error if there is no such one.
  std::string text(std::size_t part = 0) const;
  std::int64_t number(std::size_t part = 0) const;
  permalink person(std::size_t part = 0) const;
  bool operator==(const typed_key&) const = default;

  /// Parts with tabs between them. A number has 20 digits; a negative one has a minus, and 2^64 added.
  std::string encoded() const;
  static typed_key decode(std::string_view encoded);

private:
  template <class Part>
  void add(const Part& part) {
    if constexpr (std::integral<Part>)
      add_number(static_cast<std::uint64_t>(part), std::cmp_less(+part, 0));
    else if constexpr (std::same_as<Part, typed_key>)
      parts_.insert(parts_.end(), part.parts_.begin(), part.parts_.end());
    else if constexpr (requires { part.time_since_epoch(); })
      add(std::chrono::floor<std::chrono::milliseconds>(part.time_since_epoch()).count());
    else if constexpr (requires { part.hex(); })
      add_text(part.hex());
    else if constexpr (requires { part.cStr(); })
      add_text({part.cStr(), part.size()});
    else
      add_text(part);
  }
  void add_number(std::uint64_t bits, bool negative);
  void add_text(std::string_view text);

  std::vector<std::string> parts_;
};

class context;

class any_table {
public:
  any_table(context& of, std::string_view name, const object_type& type);
  /// No effect if there is none.
  void erase(const typed_key& key) const;

protected:
  /// `from` and `before` are encoded keys; an empty `before` is the end.
  std::vector<std::pair<typed_key, any_object*>> read(const std::string& from, const std::string& before,
                                                      std::size_t max) const;
  any_object& write(const typed_key& key, const permalink& about, bool replace) const;

private:
  friend class context;
  context* of_;
  std::string prefix_;
  object_type type_;
};

/// What c.table<T>("name") gives. Readers and builders live as long as the call; write to none after a co_await.
template <class T>
class table_of : public any_table {
public:
  using any_table::any_table;
  using rows = std::vector<std::pair<typed_key, typename T::Reader>>;

  std::optional<typename T::Reader> find(const typed_key& key) const {
    const auto found = read(key.encoded(), key.encoded() + '\1', 1);
    return found.empty() ? std::nullopt : std::optional{found.front().second->template read<T>()};
  }
  /// A new row, all zero, in place of one that stands. It is erased with the person whom it is `about`.
  typename T::Builder put(const typed_key& key, const permalink& about = {}) const {
    return write(key, about, true).template build<T>();
  }
  /// The row that stands, or a new one.
  typename T::Builder change(const typed_key& key, const permalink& about = {}) const {
    return write(key, about, false).template build<T>();
  }

  // In the order of their keys, at most `max`.
  rows all(std::size_t max = SIZE_MAX) const { return typed(read("", "", max)); }
  rows range(const typed_key& from, const typed_key& before, std::size_t max = SIZE_MAX) const {
    return typed(read(from.encoded(), before.encoded(), max));
  }
  rows after(const typed_key& key, std::size_t max = SIZE_MAX) const {
    return typed(read(key.encoded() + '\1', "", max));
  }
  /// Those whose keys begin with these parts.
  rows under(const typed_key& parts, std::size_t max = SIZE_MAX) const {
    return typed(read(parts.encoded(), parts.encoded() + '\n', max));
  }

private:
  static rows typed(const std::vector<std::pair<typed_key, any_object*>>& found) {
    rows out;
    for (const auto& [key, object] : found)
      out.emplace_back(key, object->template read<T>());
    return out;
  }
};

} // namespace signet::bots
