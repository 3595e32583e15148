#pragma once
// What actors tell and ask each other. Included by signet/bot.hpp.

#include "signet/typed.hpp"

#include <stdexcept>

namespace signet::bots {

/// A text, or the reader of an object; for a new object see context::make.
struct parcel {
  template <class What>
  parcel(const What& what) {
    if constexpr (requires { typename What::Reads; }) {
      any_object value;
      value.template copy<typename What::Reads>(what);
      *this = parcel{value, type_of<typename What::Reads>()};
    } else if constexpr (requires { what.cStr(); }) {
      body.assign(what.begin(), what.end());
    } else {
      body = to_bytes(as_bytes(std::string_view{what}));
    }
  }
  parcel(const any_object& value, const object_type& of)
      : type{name_of(of)}, body{write_object(value, of, content_type_json)} {}

  std::string type = "text";
  bytes body;
  bool personal = true; ///< see context::impersonal
};

/// Thrown by co_await c.call(…): the actor has refused or has given the call up, the call would deadlock, or the
/// deadline has passed. A handler that does not catch it refuses with the same sentence.
class call_failed : public std::runtime_error {
public:
  call_failed(const std::string& sentence, bool too_late, bool was_cancelled = false)
      : runtime_error{sentence}, late{too_late}, cancelled{was_cancelled} {}
  bool late;      ///< the deadline has passed: a call that had begun may still count
  bool cancelled; ///< the invocation that waited was cancelled
};

} // namespace signet::bots
