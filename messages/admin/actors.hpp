#pragma once
// POST /actors: an operator exports, changes and calls the actors of a bot. `actor` is KIND/KEY as it is stored. A
// state travels as text, so that no number is rounded on its way.

#include "messages/admin/endpoint.hpp"

namespace signet::admin::actors {

/// The first request has no `snapshot`. Each answer is the rest of the next request.
struct export_request {
  std::string bot{}, kind{};
  bool tables = false;
  std::string snapshot{};
  SIGNET_JSON_FIELDS(bot, kind, tables, snapshot)
};
struct export_part {
  std::string text{};               ///< JSON lines; a part may end within a line
  nullable<std::string> snapshot{}; ///< null: this is the last part
  std::uint64_t index{};            ///< the last log entry that the snapshot includes
  SIGNET_JSON_FIELDS(text, snapshot, index)
};

struct edit_request {
  std::string bot{}, actor{}, state{};
  std::optional<std::uint64_t> if_turn{};
  SIGNET_JSON_FIELDS(bot, actor, state, if_turn)
};
struct edited {
  std::uint64_t index{}, turn{};
  bool is_complete = true; ///< false: repeat the deletion
  SIGNET_JSON_FIELDS(index, turn, is_complete)
};

struct call_request {
  std::string bot{}, actor{}, type{}, body{};
  std::string about{}; ///< a permalink; the call is erased with this person
  SIGNET_JSON_FIELDS(bot, actor, type, body, about)
};
/// Send each answer as the next request, until it has one of the optional fields.
struct call_progress {
  std::string bot{}, actor{}, id{};
  std::uint64_t index{}; ///< the log has been searched up to here
  std::optional<std::string> type{}, text{}, refusal{}, failure{};
  std::optional<std::uint64_t> letter{};
  SIGNET_JSON_FIELDS(bot, actor, id, index, type, text, refusal, failure, letter)
  bool has_ended() const { return text || refusal || failure; }
};

inline constexpr std::string_view path = "/actors";
/// not_found: the snapshot has expired.
inline constexpr endpoint<export_request, export_part> export_states{path, "export"};
/// version_conflict: `if_turn` is not the actor's turn. behind: the actor is busy, so repeat the request.
inline constexpr endpoint<edit_request, edited> set{path, "set"}, remove{path, "delete"};
inline constexpr endpoint<call_request, call_progress> call{path, "call"};
inline constexpr endpoint<call_progress, call_progress> outcome{path, "outcome"};

} // namespace signet::admin::actors
