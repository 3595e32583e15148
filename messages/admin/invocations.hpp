#pragma once
// POST /invocations: what the bots of the cluster are doing. It only reads, and the console uses it too. Actors are
// named as people type them (messages/util/actor_keys.hpp), and a conversation is user/PERMALINK.

#include "messages/admin/endpoint.hpp"

namespace signet::admin::invocations {

struct failure {
  std::string error{};
  std::optional<std::string> line{}, message{}; ///< from `trace`
  std::string trace{};
  SIGNET_JSON_FIELDS(error, line, message, trace)
};

struct awaited_letter {
  std::string bot{};
  std::uint64_t letter{};
  SIGNET_JSON_FIELDS(bot, letter)
};

struct entry {
  std::string bot{}, actor{};
  std::uint64_t id{};
  std::optional<std::uint64_t> letter{};
  std::string state{};
  std::uint64_t since_ms{}, started_ms{}, release{};
  std::vector<std::string> waits_for{};
  std::optional<std::uint64_t> until_ms{};
  std::uint64_t attempts{};
  std::optional<failure> last_failure{};
  std::optional<std::string> trace{};
  bool paused{}, killed{};
  omitted_if_empty<awaited_letter> awaited_letters{}; ///< of its steps and callees
  std::optional<std::string> record{};                ///< where the log has its last turn, if it has finished
  SIGNET_JSON_FIELDS(bot, actor, id, letter, state, since_ms, started_ms, release, waits_for, until_ms, attempts,
                     last_failure, trace, paused, killed, awaited_letters, record)
};

/// An empty field selects everything. `search` is a part of KIND/KEY.
struct list_request {
  std::string bot{}, kind{}, state{}, search{}, after{};
  std::uint64_t older_than_ms{};
  std::uint32_t limit = 50;
  SIGNET_JSON_FIELDS(bot, kind, state, search, after, older_than_ms, limit)
};
/// Oldest `since_ms` first, but finished invocations newest first. A search may return a short or empty page that is
/// not the last one.
struct page {
  std::uint64_t now_ms{};
  std::vector<entry> invocations{};
  nullable<std::string> after{};
  SIGNET_JSON_FIELDS(now_ms, invocations, after)
};

/// With `letter` or `record`, `actor` is not needed.
struct show_request {
  std::string bot{}, actor{};
  std::uint64_t letter{};
  std::string record{};
  SIGNET_JSON_FIELDS(bot, actor, letter, record)
};
struct journal_event {
  std::uint64_t time_ms{};
  std::string event{};
  std::vector<std::string> effects{};
  SIGNET_JSON_FIELDS(time_ms, event, effects)
};
/// What an operator can do with a dead letter.
struct letter_choices {
  std::string kind{}; ///< turn, uncaught, step or report: see letter_kind
  bool can_retry = true;
  std::optional<std::string> retry_error{}; ///< why not, unless the letter's own error says so
  bool caller_waits = false;                ///< a retry answers it, and a drop refuses it
  std::optional<std::string> needs_force{}; ///< why only a forced retry runs it
  bool can_cancel = false;                  ///< its handler can be resumed with a cancellation
  SIGNET_JSON_FIELDS(kind, can_retry, retry_error, caller_waits, needs_force, can_cancel)
};
struct details {
  std::uint64_t now_ms{};
  field_group<entry> invocation{};
  std::uint64_t earlier_events{}; ///< that `journal` omits
  std::vector<journal_event> journal{};
  std::optional<letter_choices> choices{};
  std::optional<std::uint64_t> current_release{}; ///< if the invocation is pinned to another one
  SIGNET_JSON_FIELDS(now_ms, invocation, earlier_events, journal, choices, current_release)
};

struct actor_entry {
  std::string actor{}, state{}, status{};
  std::uint64_t turn{}, waiting{};
  SIGNET_JSON_FIELDS(actor, state, status, turn, waiting)
};
struct actor_page {
  std::vector<actor_entry> actors{};
  nullable<std::string> after{};
  SIGNET_JSON_FIELDS(actors, after)
};

/// A message, a mail or a timer. Its body is `text` if that is UTF-8. It has neither field if the body is not stored.
struct payload {
  std::string kind{}, type{};
  std::optional<std::string> text{}, base64url{};
  SIGNET_JSON_FIELDS(kind, type, text, base64url)
};

struct invocation_contents {
  nullable<payload> input{};      ///< null: its first turn was not found
  std::vector<payload> results{}; ///< the answers and replies of its first and last turn
  SIGNET_JSON_FIELDS(input, results)
};

struct actor_state {
  std::string status{};
  std::uint64_t turn{};
  std::optional<std::uint64_t> letter{}; ///< at which it is stopped
  nullable<std::string> state{};         ///< JSON text
  SIGNET_JSON_FIELDS(status, turn, letter, state)
};

/// `id` is a link or a W3C trace id. Send each answer as the next request until it `is_complete`.
struct trace_search {
  std::string id{};
  std::uint64_t before{}, end{}; ///< the records between these have been searched
  std::vector<std::uint64_t> records{};
  bool is_complete{}, is_truncated{};
  SIGNET_JSON_FIELDS(id, before, end, records, is_complete, is_truncated)
};
struct trace_row {
  std::uint32_t depth{};
  std::string kind{}; ///< turn, step, effect, mail, reply or gap
  std::string bot{}, actor{}, label{}, outcome{};
  std::uint64_t time_ms{}, duration_ms{};
  std::optional<failure> failed{};
  std::optional<std::string> other_trace{};
  SIGNET_JSON_FIELDS(depth, kind, bot, actor, label, outcome, time_ms, duration_ms, failed, other_trace)
};
struct trace_tree {
  std::string trace_id{};
  std::vector<trace_row> rows{}; ///< each is followed by its children
  SIGNET_JSON_FIELDS(trace_id, rows)
};

inline constexpr std::string_view path = "/invocations";
inline constexpr endpoint<list_request, page> list{path, "list"};
inline constexpr endpoint<show_request, details> show{path, "show"};
/// Also idle ones, in no particular order. It needs `bot`, and ignores the filters for state and age.
inline constexpr endpoint<list_request, actor_page> actors{path, "actors"};
/// Of the finished invocation `record`, or the input of the turn that has become the dead letter `letter`.
inline constexpr endpoint<show_request, invocation_contents> contents{path, "contents"};
inline constexpr endpoint<show_request, actor_state> state{path, "state"};
inline constexpr endpoint<trace_search, trace_search> search_trace{path, "search-trace"};
inline constexpr endpoint<trace_search, trace_tree> show_trace{path, "show-trace"};

struct console_link {
  std::string url{};
  std::uint64_t valid_s{};
  SIGNET_JSON_FIELDS(url, valid_s)
};
inline constexpr endpoint<empty_object, console_link> make_console_link{"/console-link"};

} // namespace signet::admin::invocations
