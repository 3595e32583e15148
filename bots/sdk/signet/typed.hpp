#pragma once
// OBJECTS: Cap'n Proto structs of any type, as bots send, receive and remember them. Included by signet/bot.hpp.
//
// No header of Cap'n Proto is included here: a bot that uses typed objects includes the header of its schema, which brings
// them; a bot that does not, compiles without them in half the time.

#include "signet/turn.hpp"

#include <memory>
#include <string>
#include <string_view>

namespace capnp {
struct AnyPointer;
}

namespace signet::bots {

/// A struct of a schema, known at run time.
struct object_type {
  std::uint64_t id = 0;          ///< Cap'n Proto's
  const void* schema = nullptr;  ///< what the schema's compiler has generated
};
template <class T>
object_type type_of() {
  return {T::_capnpPrivate::typeId, T::_capnpPrivate::brand()};
}
/// Its short name, "PersonalInfo": the type of a message that carries one.
std::string name_of(const object_type& type);

/// Owns one value of any type. Readers and builders taken from it live as long, also when it is moved.
class any_object {
public:
  any_object();
  any_object(any_object&&) noexcept;
  any_object& operator=(any_object&&) noexcept;
  ~any_object();

  /// `Any` is there to be looked up late, when the schema's header has declared it.
  template <class T, class Any = capnp::AnyPointer>
  typename T::Builder build() {
    return static_cast<typename Any::Builder*>(root())->template getAs<T>();
  }
  template <class T>
  typename T::Reader read() {
    return build<T>().asReader();
  }
  template <class T, class Any = capnp::AnyPointer>
  void copy(typename T::Reader from) {
    static_cast<typename Any::Builder*>(root())->template setAs<T>(from);
  }
  /// A capnp::AnyPointer::Builder.
  void* root() const;

private:
  struct parts;
  std::unique_ptr<parts> parts_;
};

/// An object of a known type: *it and it-> are its reader.
template <class T>
class object_of {
public:
  explicit object_of(any_object held) : held_{std::move(held)}, reader_{held_.read<T>()} {}
  const typename T::Reader& operator*() const { return reader_; }
  const typename T::Reader* operator->() const { return &reader_; }

private:
  any_object held_;
  typename T::Reader reader_;
};

/// How an object stands in a message: "application/json" as Cap'n Proto's own JSON mapping writes it (64-bit numbers as
/// strings), or "application/capnp", the canonical form: one segment without its table.
inline constexpr std::string_view content_type_json = "application/json";
inline constexpr std::string_view content_type_capnp = "application/capnp";

bytes write_object(const any_object& value, const object_type& type, std::string_view content_type);
/// Another content type, or none: the bytes tell which it is. Nothing: they are no such object.
std::optional<any_object> read_object(bytes_view body, const object_type& type, std::string_view content_type);

} // namespace signet::bots
