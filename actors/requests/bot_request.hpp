#pragma once
// A request that the node makes for a bot, to an HTTP service or to the file service, and its answer.

#include "actors/requests/request_progress.hpp"
#include "messages/entries/turn_span.hpp"
#include "signet/turn.hpp"

namespace signet {

inline bots::text_map trace_headers(const trace_context& trace, const std::string& tracestate) {
  bots::text_map out{{"traceparent", to_traceparent(trace)}};
  if (!tracestate.empty())
    out.emplace("tracestate", tracestate);
  return out;
}

struct fetch_for_bot {
  std::uint64_t id = 0;
  bots::http_wanted wanted;
  std::optional<request_progress> progress{}; ///< of an earlier attempt
  trace_context trace{};
  std::string tracestate{};
};

struct bot_fetched {
  enum class kind : std::uint8_t { answered, away, refused };
  std::uint64_t id = 0;
  kind how = kind::answered;
  std::string text; ///< bots::to_answer, or why there is none
  std::optional<request_progress> progress{};
  std::uint64_t retry_after_ms = 0; ///< as the service has asked
};

} // namespace signet
