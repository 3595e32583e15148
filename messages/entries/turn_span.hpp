#pragma once
// What a turn records for traces and for the list of invocations, from feature level 4 on. It holds no contents, so
// redaction keeps it.
//
// The first attempt of an invocation's first turn is a child of the turn that has caused it. All later attempts, turns
// and steps of that invocation are children of this first one.

#include "messages/ids.hpp"

namespace signet {

using trace_id = id<struct trace_id_tag, 16>;
using span_id = id<struct span_id_tag, 8>;

struct trace_context {
  link origin{}; ///< the message with which the trace has begun, or a hash for other causes; zero: no trace
  span_id span{};
  trace_id external{}; ///< from a traceparent header; zero: there was none
  bool is_sampled = true;
  bool operator==(const trace_context&) const = default;
};
/// The id that other systems see. It does not reveal the link.
trace_id public_id(const trace_context& of);
/// The W3C header. parse_traceparent() leaves `origin` zero, and returns nothing for an invalid header.
std::string to_traceparent(const trace_context& of);
std::optional<trace_context> parse_traceparent(std::string_view header);

void append(bytes& to, const trace_context& context);
/// Removes it from the front of `raw`. Nothing: that is too short.
std::optional<trace_context> take_trace_context(bytes_view& raw);

/// The numbers are stored.
/// Stored data: `unknown` is a wait that began below level 4.
enum class invocation_state : std::uint8_t { none, running, calling, sleeping, waiting, retrying, dead, unknown };
std::string_view name(invocation_state state);

struct turn_span {
  /// No handler runs in the last three. A request comes from a client, and a response returns its answer.
  enum class role : std::uint8_t { handler, step, request, response, internal };
  trace_context context{};
  span_id parent{};
  trace_context joined{};       ///< of a signal or an answer that belongs to another trace
  std::uint64_t invocation = 0; ///< the number of its first turn
  wall_ms invocation_started{}, started{}, ended{};
  role what = role::handler;
  invocation_state wait = invocation_state::none; ///< in which the turn leaves its invocation; none: as before
  bool is_first = false;                          ///< of its invocation
  bool is_root = false;                           ///< of its trace
  bool is_killed = false;
  bool operator==(const turn_span&) const = default;

  /// That of the first span of the invocation.
  trace_context invocation_context() const {
    return {context.origin, is_first ? context.span : parent, context.external, context.is_sampled};
  }
};
inline constexpr std::size_t turn_span_bytes_max = 160;
bytes encode(const turn_span& span);
/// Removes it from the front of `raw`.
std::optional<turn_span> take_turn_span(bytes_view& raw);

} // namespace signet
