#pragma once
// One turn of a journal as bytes. docs/decisions/0048-a-step-and-its-turn-are-one.md describes the two forms.

#include "messages/entries/actor_parts.hpp"
#include "signet/turn.hpp"
#include "storage/tables/row_reader.hpp"

namespace signet {

/// The actor of a journal. The binary form leaves it out.
struct journal_owner {
  permalink bot, user;
  std::string actor;
};

struct journal_entry {
  /// As bots::request_to_record returns it. The text form is passed on to programs without being parsed.
  std::variant<bots::turn_request, std::string> request{};
  std::string path{};          ///< in the binary form, empty if it is the usual one for the mail: see path_of
  std::uint64_t wait_turn = 0; ///< the number of the turn that began the wait
  std::string awaits{}, fingerprint{};
  bool has_state = false;
  std::uint32_t rows_read = 0;
  std::string step_name{}; ///< of the step that the turn awaits, if that is its only one
  mail_place told_at{};    ///< in the binary form: of the tell that has started the invocation in this turn
};

enum class journal_form : std::uint8_t {
  text,   ///< below feature level 5
  binary, ///< requires a request that is not text
};

/// The three parts follow each other. The cause is apart because it may be erased with another person.
struct encoded_journal_entry {
  bytes before, cause, after;
};
encoded_journal_entry encode(const journal_entry& entry, journal_form form);
/// Nothing: a part is missing.
std::optional<journal_entry> decode_journal_entry(bytes_view raw);

/// The kind, the sender and the number of a tell or call.
bytes encode_sender(const bots::actor_mail& mail, journal_form form);
bots::actor_mail read_sender(storage::reader& in);

/// The request as a program receives it.
std::string take_request_text(journal_entry& entry, const journal_owner& owner);

} // namespace signet
