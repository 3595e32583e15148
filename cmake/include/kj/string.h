#pragma once
#pragma GCC system_header
// Cap'n Proto 0.9 expects the compiler to reverse the operands of `==` between its text types and other text. A
// correction of C++20 (P2468) forbids that for a class with its own `!=`, so <capnp/blob.h> does not compile without
// the operators below. This directory precedes the system's on the include path, so they also reach generated code.

#include_next <kj/string.h>

#include <type_traits>

namespace kj {

template <class T>
concept AnyText = std::is_convertible_v<const T&, StringPtr> && !std::is_null_pointer_v<T>;

template <class T>
concept OwnText = requires(const T& text) { text.cStr(); };

template <AnyText Left, AnyText Right>
  requires OwnText<Left> || OwnText<Right>
bool operator==(const Left& left, const Right& right) {
  return implicitCast<StringPtr>(left).operator==(implicitCast<StringPtr>(right));
}

template <AnyText Left, AnyText Right>
  requires OwnText<Left> || OwnText<Right>
bool operator!=(const Left& left, const Right& right) {
  return !(left == right);
}

} // namespace kj
