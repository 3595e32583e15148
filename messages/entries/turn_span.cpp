#include "messages/entries/turn_span.hpp"

#include "messages/envelope/labels.hpp"

#include <utility>

namespace signet {
namespace {

constexpr unsigned has_origin_bit = 1, has_external_bit = 2, is_sampled_bit = 4;
constexpr unsigned is_first_bit = 1, is_root_bit = 2, is_killed_bit = 4;

bytes_view take_front(bytes_view& raw, std::size_t count) {
  return std::exchange(raw, raw.subspan(count)).first(count);
}

template <class Id>
bool take_id(bytes_view& raw, Id& into) {
  if (raw.size() < Id::size)
    return false;
  into = Id::from(take_front(raw, Id::size)).value();
  return true;
}

} // namespace

trace_id public_id(const trace_context& of) {
  if (!of.external.is_zero())
    return of.external;
  using namespace std::string_view_literals;
  return trace_id::from(hash(label::actor, {as_bytes("\0trace"sv), of.origin.view()}).view().first(trace_id::size))
      .value();
}

std::string to_traceparent(const trace_context& of) {
  return "00-" + public_id(of).hex() + "-" + of.span.hex() + (of.is_sampled ? "-01" : "-00");
}

std::optional<trace_context> parse_traceparent(std::string_view header) {
  constexpr std::string_view shape = "00-00000000000000000000000000000000-0000000000000000-00";
  const auto fits = [](char given, char wanted) {
    return wanted == '-' ? given == '-' : (given >= '0' && given <= '9') || (given >= 'a' && given <= 'f');
  };
  if (!std::ranges::equal(header.substr(0, shape.size()), shape, fits) || header.starts_with("ff"))
    return std::nullopt;
  // Later versions may add fields.
  if (header.size() > shape.size() && (header.starts_with("00") || header[shape.size()] != '-'))
    return std::nullopt;
  const trace_context out{.span = span_id::parse(header.substr(36, 16)).value(),
                          .external = trace_id::parse(header.substr(3, 32)).value(),
                          .is_sampled = (from_hex(header.substr(53, 2)).value().front() & 1U) != 0};
  return out.span.is_zero() || out.external.is_zero() ? std::nullopt : std::optional{out};
}

void append(bytes& to, const trace_context& context) {
  if (context.origin.is_zero())
    return to.push_back(0);
  const bool has_external = !context.external.is_zero();
  to.push_back(static_cast<std::uint8_t>(has_origin_bit | (has_external ? has_external_bit : 0) |
                                         (context.is_sampled ? is_sampled_bit : 0)));
  append(to, context.origin.view());
  append(to, context.span.view());
  if (has_external)
    append(to, context.external.view());
}

std::optional<trace_context> take_trace_context(bytes_view& raw) {
  if (raw.empty())
    return std::nullopt;
  const auto bits = take_front(raw, 1).front();
  if ((bits & has_origin_bit) == 0)
    return trace_context{};
  trace_context out{.is_sampled = (bits & is_sampled_bit) != 0};
  const bool is_whole = take_id(raw, out.origin) && take_id(raw, out.span) &&
                        ((bits & has_external_bit) == 0 || take_id(raw, out.external));
  return is_whole && !out.origin.is_zero() ? std::optional{out} : std::nullopt;
}

std::string_view name(invocation_state state) {
  constexpr std::array names{"idle", "running", "calling", "sleeping", "waiting", "retrying", "dead", "unknown"};
  return names.at(static_cast<std::size_t>(state));
}

bytes encode(const turn_span& span) {
  bytes out;
  out.reserve(turn_span_bytes_max);
  append(out, span.context);
  append(out, span.joined);
  append(out, span.parent.view());
  for (const auto number : {span.invocation, value(span.invocation_started), value(span.started), value(span.ended)})
    append_u64(out, number);
  out.push_back(static_cast<std::uint8_t>(span.what));
  out.push_back(static_cast<std::uint8_t>(span.wait));
  out.push_back(static_cast<std::uint8_t>((span.is_first ? is_first_bit : 0) | (span.is_root ? is_root_bit : 0) |
                                          (span.is_killed ? is_killed_bit : 0)));
  return out;
}

std::optional<turn_span> take_turn_span(bytes_view& raw) {
  constexpr std::size_t number_bytes = sizeof(std::uint64_t), fixed_bytes = 4 * number_bytes + 3;
  const auto context = take_trace_context(raw), joined = take_trace_context(raw);
  turn_span out;
  if (!context || !joined || !take_id(raw, out.parent) || raw.size() < fixed_bytes)
    return std::nullopt;
  out.context = *context;
  out.joined = *joined;
  out.invocation = read_u64(take_front(raw, number_bytes).data());
  for (auto* time : {&out.invocation_started, &out.started, &out.ended})
    *time = wall_ms{read_u64(take_front(raw, number_bytes).data())};
  const auto rest = take_front(raw, 3);
  out.what = static_cast<turn_span::role>(rest[0]);
  out.wait = static_cast<invocation_state>(rest[1]);
  out.is_first = (rest[2] & is_first_bit) != 0;
  out.is_root = (rest[2] & is_root_bit) != 0;
  out.is_killed = (rest[2] & is_killed_bit) != 0;
  return out.what <= turn_span::role::internal && out.wait < invocation_state::dead ? std::optional{out} : std::nullopt;
}

} // namespace signet
