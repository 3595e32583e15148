#pragma once
// One entry while it is applied, and what each subject does with it. For the files of apply and of storage/retention
// alone.

#include "messages/entries/entry_reader.hpp"
#include "messages/security_events.hpp"
#include "storage/views/entry_rules.hpp"
#include "storage/views/read.hpp"

namespace signet::storage {

class batch_plan;
class earlier_rows;

struct applying {
  write_txn& txn;
  log_index index;
  wall_ms now;
  batch_plan& batches;
  const verified_batch* verified; ///< see applier::apply
  const entry_content& entry;
  std::uint32_t level; ///< before it
  const redaction_listener& on_redaction;
  earlier_rows& earlier;
  std::uint32_t event_ordinal = 0;
  /// Whose sessions this entry changes, and whether there were any. Of nobody, while no bot wants to know.
  std::vector<std::pair<permalink, bool>> moved{};
  /// The objects in the file bucket whose keys are deleted once everything else of this entry has been applied.
  std::vector<file_object_key> ended_file_keys{};
  /// The items of entries that are redacted at the same time: push subscriptions, and values of gateways.
  std::vector<std::pair<log_index, std::uint16_t>> ended_items{};

  void write_event(event_row event);
  void note(security_kind kind, bytes_view subject, bytes_view object = {}, std::string_view detail = {},
            std::uint32_t count = 1);
};

// -- apply_identities.cpp
/// A version that may be published, and what that changes. The whole entry is validated before anything is written.
struct publication {
  identity_version version;
  std::vector<public_key> fresh;   ///< keys that get a row
  std::vector<public_key> revoked; ///< keys of the version before that are missing
  bool repeated = false;           ///< it stands already
  bool is_newcomer() const { return version.is_first() && !repeated; }
};
std::optional<publication> judge_publication(applying& at, bytes_view published, entry_result& out);
void write_publication(applying& at, const publication& what, entry_result& out);

// -- apply_sessions.cpp
void erase_session(applying& at, const session_row_key& key, const session_row& row);
void erase_sessions(applying& at, const permalink& who);
void tell_bots(applying& at);
void drop_nonces(applying& at);

} // namespace signet::storage
