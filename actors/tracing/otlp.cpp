#include "actors/tracing/otlp.hpp"

#include "actors/tracing/traced_turns.hpp"
#include "storage/views/actors.hpp"
#include "storage/views/read.hpp"

namespace signet {
namespace {

// The values of SpanKind and StatusCode in opentelemetry/proto/trace/v1/trace.proto.
constexpr int otlp_internal = 1, otlp_server = 2, otlp_consumer = 5, otlp_error = 2;

nlohmann::json otlp_attribute(const char* key, std::string_view text) {
  return {{"key", key}, {"value", {{"stringValue", text}}}};
}

/// The JSON encoding has 64-bit numbers as text.
nlohmann::json otlp_attribute(const char* key, std::uint64_t number) {
  return {{"key", key}, {"value", {{"intValue", std::to_string(number)}}}};
}

std::string otlp_time(wall_ms time) { return std::to_string(value(time) * 1'000'000); }

nlohmann::json otlp_ids(const trace_context& of) {
  return {{"traceId", public_id(of).hex()}, {"spanId", of.span.hex()}};
}

const char* otlp_operation(const turn_span& span) {
  switch (span.what) {
    case turn_span::role::handler: return span.is_first ? "start" : "continue";
    case turn_span::role::step: return "step";
    case turn_span::role::request: return "request";
    case turn_span::role::response: return "response";
    case turn_span::role::internal: break;
  }
  return "schedule";
}

nlohmann::json otlp_span(const std::string& kind, const bot_turn& turn) {
  const auto& span = turn.span.value();
  auto out = otlp_ids(span.context);
  if (!span.parent.is_zero())
    out["parentSpanId"] = span.parent.hex();
  out["name"] = kind + " " + otlp_operation(span);
  out["kind"] = span.what == turn_span::role::request ? otlp_server : span.is_first ? otlp_consumer : otlp_internal;
  out["startTimeUnixNano"] = otlp_time(span.started);
  out["endTimeUnixNano"] = otlp_time(span.ended);
  out["attributes"] = {otlp_attribute("signet.kind", kind), otlp_attribute("signet.release", value(turn.release)),
                       otlp_attribute("signet.attempt", turn.attempt)};
  if (span.wait != invocation_state::none)
    out["attributes"].push_back(otlp_attribute("signet.state", name(span.wait)));
  if (!span.joined.span.is_zero())
    out["links"].push_back(otlp_ids(span.joined));
  if (turn.what != bot_turn::outcome::done || (span.what == turn_span::role::step && has_step_failed(turn)))
    out["status"] = {{"code", otlp_error},
                     {"message", turn.what == bot_turn::outcome::set_aside ? "dead letter" : "failed"}};
  return out;
}

} // namespace

void otlp_batch::add(const storage::read_txn& txn, const committed_content& entry) {
  const auto bot = storage::find_bot(txn, entry.bot).value_or(storage::bot_row{}).name;
  for (const auto& turn : entry.turns) {
    if (const auto context = turn.trace_of_children();
        context.origin.is_zero() || !context.is_sampled || turn.is_checkpoint())
      continue;
    const auto actor = storage::find_actor_name(txn, entry.bot, turn.user);
    const auto add_span = [&](const bot_turn& of) {
      spans_[bot].push_back(otlp_span(actor.empty() ? "user" : actor.substr(0, actor.find('/')), of));
      ++size_;
    };
    if (turn.continues_step()) {
      const auto [step, handler] = split_for_traces(turn);
      add_span(step);
      add_span(handler);
    } else {
      add_span(turn);
    }
  }
}

std::string otlp_batch::encode() const {
  nlohmann::json out;
  for (const auto& [bot, spans] : spans_) {
    auto& resource = out["resourceSpans"].emplace_back();
    resource["resource"]["attributes"].push_back(otlp_attribute("service.name", bot));
    resource["scopeSpans"].push_back({{"scope", {{"name", "signet"}, {"version", SIGNET_VERSION}}}, {"spans", spans}});
  }
  return out.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

} // namespace signet
