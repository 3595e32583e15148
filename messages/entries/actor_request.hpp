#pragma once
// The message with which a client reaches a keyed actor (docs/protocol.md, 22). It is addressed to the bot, and the
// node turns it into a call. Its body is a line of JSON, followed by the body for the handler.

#include "messages/entries/timer_name.hpp"
#include "messages/ids.hpp"
#include "messages/util/json_struct.hpp"

namespace signet {

/// A message is a request only with both of these.
inline constexpr std::string_view actor_request_type = "signet.request",
                                  actor_request_content_type = "application/vnd.signet.request";
/// The types of a response that is not an answer. Both have the body {"sentence": TEXT}.
inline constexpr std::string_view refusal_type = "Refusal", failure_type = "signet.failure";
/// The header that marks a request as the event of a webhook or, with the second value, as a routed publish.
inline constexpr std::string_view hook_header = "signet-hook", hook_of_route = "route";
/// In which a hook passes on the query of its URL, and the method if that is GET.
inline constexpr std::string_view query_header = "signet-query", method_header = "signet-method";
/// In which mail names the file that holds the body of its request. That is the file of the request's message.
inline constexpr std::string_view body_file_header = "signet-body-file";
/// The body of such a request. It is not UTF-8, so an SDK that does not know the header refuses it.
inline constexpr std::string_view body_in_file = "\xFF";
/// In which mail carries the tracestate of its trace. W3C Trace Context asks that at least this size is passed on.
inline constexpr std::string_view tracestate_header = "signet-tracestate";
inline constexpr std::size_t tracestate_bytes_max = 512;
/// Of the body and the headers together.
inline constexpr std::size_t actor_request_bytes_max = 64UL * 1024;

struct actor_request_fields {
  std::string actor{}, type{};
  std::string callback{}; ///< a token, which replaces `actor` and `type`
  std::map<std::string, std::string> headers{};
  std::string traceparent{};
  bool confirm = false;                 ///< an empty answer also gets a response
  std::optional<std::string> cancel{};  ///< the link of the sender's earlier request to `actor`; it replaces `type`
  std::optional<std::string> subject{}; ///< its name; from feature level 5 on
  std::optional<std::string> tracestate{};
  /// Names the request in place of its link, so that one which is sent again after a restore gives its steps the same
  /// keys.
  std::optional<std::string> key{};
  SIGNET_JSON_FIELDS(actor, type, callback, headers, traceparent, confirm, cancel, subject, tracestate, key)
};
struct actor_request : actor_request_fields {
  std::string body{};
};
std::string encode(const actor_request& request);
/// Both fail with configuration or too_large, and quote nothing of the request.
status check_actor_request(const actor_request& request);
result<actor_request> parse_actor_request(bytes_view message);

/// The token is the id of the actor and a secret of 16 bytes, in hexadecimal. The handler has set a timer whose name
/// holds a hash of the token, and whose time is the expiry.
struct callback_address {
  permalink actor;
  timer_name timer;
};
std::optional<callback_address> parse_callback_token(std::string_view token);
/// The payload of that timer is a number, a space, and the type of the signal. A program gives the number of its turn,
/// and the node stores the id of the invocation instead. This leaves the payloads of other timers unchanged.
bytes renumber_callback(const timer_name& timer, bytes_view payload, std::uint64_t number);
/// Returns the type if the callback belongs to the invocation that is suspended now, which is 0 if there is none.
std::optional<std::string> find_callback_type(bytes_view payload, std::uint64_t invocation);

} // namespace signet
