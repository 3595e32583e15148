#pragma once
// WAITS: steps, calls, signals, sleeps and groups of them, which a dialogue awaits. Included by signet/bot.hpp.
//
//   const auto hotel = c.call("hotel", city, "book"), flight = c.call("flight", city, "book");
//   try {
//     co_await c.timeout(c.all(hotel, flight), 10s);
//   } catch (const call_failed&) {
//     if (hotel.succeeded())
//       c.tell("hotel", city, "release");
//   }
//
// A wait starts nothing until it is awaited, and its durations count from then. It is awaited at most once, alone or in
// one group, and the turn fails if the handler ends without having awaited it. Handles are valid until the handler
// ends, also across a co_await; copies name the same wait.

#include "signet/parcel.hpp"

#include <chrono>
#include <coroutine>

namespace signet::bots {

class context;

/// The timeout and retry policy of context::run. Without `attempts` and `retry_for`, a step is retried for 12 hours,
/// and then waits for an operator.
struct step_options {
  std::chrono::milliseconds timeout = std::chrono::minutes{10}; ///< of one attempt; at most 24 hours
  std::optional<std::uint32_t> attempts{};
  std::optional<std::chrono::milliseconds> retry_for{}; ///< from the first failure
};

/// A step, a call, a signal or a sleep. co_await gives nothing, or throws call_failed.
class [[nodiscard]] wait_handle {
public:
  bool await_ready() const;
  void await_suspend(std::coroutine_handle<>) const noexcept {}
  void await_resume() const;

protected:
  /// Names the newest wait of this handler.
  explicit wait_handle(context& of);
  bool was_answered() const;
  std::string_view answered_text(std::string_view type) const;
  any_object& answered_object(const object_type& type) const;
  std::size_t winner() const;
  const permalink& user_of_signal() const;
  std::string sender_of_signal() const;
  void reply_to_signal(const parcel& what) const;

private:
  friend class context;
  context* of_;
  std::size_t number_;
};

/// What run() and call() give. co_await gives its result().
template <class T = std::string_view>
class [[nodiscard]] call_answer : public wait_handle {
public:
  explicit call_answer(context& to) : wait_handle{to} {}
  auto await_resume() const { return result(); }

  // These throw error unless the call or its group was awaited; it does not matter how that ended.
  /// Whether the actor has answered and not refused. If the call was late or unfinished, it may still have taken
  /// effect.
  bool succeeded() const { return was_answered(); }
  /// The T::Reader or the text of the answer, valid until the handler ends. Throws the call's call_failed; if it was
  /// unfinished, that is `cancelled` after a cancellation and `late` otherwise.
  auto result() const {
    if constexpr (std::is_same_v<T, std::string_view>)
      return answered_text("text");
    else
      return answered_object(type_of<T>()).template read<T>();
  }
};

/// What signal() gives. Its own functions throw error until the signal has arrived.
template <class T = std::string_view>
class [[nodiscard]] signal_wait : public call_answer<T> {
public:
  explicit signal_wait(context& to) : call_answer<T>{to} {}

  /// The person or client on whose behalf it was sent; zero: nobody.
  const permalink& user() const { return this->user_of_signal(); }
  /// The actor that has sent it, as KIND/KEY or BOT/KIND/KEY. A conversation or a client is user/PERMALINK.
  std::string sender() const { return this->sender_of_signal(); }
  /// Answers a call or a request, which is possible until the next wait. After a tell, it writes to the person.
  void reply(const parcel& what) const { this->reply_to_signal(what); }
};

/// What all() and first() give: co_await gives nothing, or the index of the first. Groups cannot be nested.
template <class Result>
class [[nodiscard]] wait_group : private wait_handle {
public:
  using wait_handle::await_ready, wait_handle::await_suspend;
  Result await_resume() const {
    wait_handle::await_resume();
    if constexpr (!std::is_void_v<Result>)
      return winner();
  }

private:
  friend class context;
  explicit wait_group(context& of) : wait_handle{of} {}
};

} // namespace signet::bots
