#pragma once
// The table of topics on which clients send requests in JSON (docs/protocol.md, 16.2). Publishing, subscribing, flow
// control and the CONNACK property `offers` follow from it. docs/extending.md shows how to add a topic.

#include <cstdint>
#include <string_view>

namespace signet {

struct client_request;
struct request_context;

/// Runs in the session. It answers exactly once, now or later, unless it throws json_fields::wrong_field.
using request_handler = void(request_context& context, const client_request& request);

enum class flow_control : std::uint8_t {
  credit,    ///< refused while the session has its maximum of unanswered requests
  rate_only, ///< the handler answers at once and limits the rate itself
};

struct request_topic {
  constexpr request_topic(std::string_view topic_name, std::uint32_t feature_level, flow_control limit,
                          request_handler& handler)
      : name{topic_name}, level{feature_level}, flow{limit}, handle{&handler} {}

  std::string_view name;
  std::uint32_t level; ///< below this cluster feature level, the answer is `wrong_format`
  flow_control flow;
  request_handler* handle;
};

request_handler handle_readers_request;
request_handler handle_signal_request;
request_handler handle_file_request;
request_handler handle_object_request;
request_handler handle_account_request;
request_handler handle_query_request;
request_handler handle_actor_request;
request_handler handle_progress_request;
request_handler handle_push_request;
request_handler handle_subject_request;
request_handler handle_admin_request;

inline constexpr request_topic request_topics[] = {
    {"signet/v1/readers", 2, flow_control::credit, handle_readers_request},
    {"signet/v1/signal", 2, flow_control::rate_only, handle_signal_request},
    {"signet/v1/file", 2, flow_control::credit, handle_file_request},
    {"signet/v1/object", 2, flow_control::credit, handle_object_request},
    {"signet/v1/account", 3, flow_control::credit, handle_account_request},
    {"signet/v1/query", 3, flow_control::credit, handle_query_request},
    {"signet/v1/actor", 4, flow_control::credit, handle_actor_request},
    {"signet/v1/progress", 4, flow_control::credit, handle_progress_request},
    {"signet/v1/push", 4, flow_control::credit, handle_push_request},
    {"signet/v1/subject", 5, flow_control::credit, handle_subject_request},
    {"signet/v1/admin", 5, flow_control::credit, handle_admin_request},
};

} // namespace signet
