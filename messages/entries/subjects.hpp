#pragma once
// A subject is a person without keys, on whose behalf an identity sends requests: the customer of a backend. Bots see
// its id wherever they would see a permalink, so its mail, rows and journals are erased like those of any person.
//
// Its messages are those of its owner, and apply reads no contents. So the turn that handles or sends such a message
// marks it with a deletion of a row about the subject. docs/decisions/0055-operators-and-subjects.md gives the reasons.

#include "messages/entries/actor_parts.hpp"
#include "messages/errors.hpp"

namespace signet {

inline constexpr std::size_t subject_name_bytes_max = 128;
/// The ids of an identity's subjects begin with the same bytes.
inline constexpr std::size_t subject_prefix_bytes = 16;
/// In which a client names the subject, and a handler finds that name.
inline constexpr std::string_view subject_header = "signet-subject";
inline constexpr std::string_view erased_subject_sentence = "This subject was erased; use another name for new data.";

/// configuration: the name is not valid. The error does not quote it.
result<permalink> subject_id(const permalink& owner, std::string_view name);
bytes subject_prefix(const permalink& owner);
bool is_subject_of(const permalink& owner, const permalink& id);

struct subject_mark {
  permalink subject;
  /// Among the messages that the turn sends. Nothing: it marks the request that has caused the turn.
  std::optional<std::uint32_t> message{};
};
bot_row_change encode(const subject_mark& mark);
std::optional<subject_mark> find_subject_mark(const bot_row_change& row);

} // namespace signet
