#pragma once
// What actors tell and ask each other. Included by signet/bot.hpp.

#include "signet/typed.hpp"

#include <memory>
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
  permalink about{};    ///< see context::about
};

struct wait_failure;

/// Thrown by co_await: a step has failed finally, the callee has refused, the call would deadlock, the wait is late, or
/// this invocation was cancelled. If it leaves the handler, the sender is refused with the same sentence. If nobody can
/// act on that, it becomes a dead letter.
class call_failed : public std::runtime_error {
public:
  call_failed(const std::string& sentence, bool too_late, bool was_cancelled = false)
      : runtime_error{sentence}, late{too_late}, cancelled{was_cancelled} {}
  bool late;                                    ///< the deadline has passed: a call that had begun may still count
  bool cancelled;                               ///< the invocation that waited was cancelled
  std::shared_ptr<const wait_failure> origin{}; ///< for the SDK; null: no wait has thrown it
};

/// Thrown by context::refuse(). Catch it only to compensate, and then throw it again. It is no std::exception, so that
/// handlers do not catch it by accident.
struct input_refused {
  std::string sentence;
};

} // namespace signet::bots
