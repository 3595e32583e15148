#pragma once
// The result of applying one log entry.

#include "messages/errors.hpp"
#include "messages/outcome.hpp"

#include <algorithm>
#include <vector>

namespace signet {

/// The member of the union LogEntry. The enumerators are in messages/entries/entry_kinds.hpp.
enum class entry_kind : std::uint8_t;
/// The bytes are no LogEntry at all.
inline constexpr entry_kind unreadable_entry{0xff};

/// What apply decided. Fields that a kind does not mention are as default-constructed.
struct entry_result {
  entry_kind kind = unreadable_entry;
  log_index index{};              ///< of this entry
  /// ok: it has taken effect, or had before. All kinds: malformed.
  ///   founded            already_exists (another cluster id stands)
  ///   identity_published unknown_identity, version_conflict, bad_signature, key_collision, revoked_key (a revoked key
  ///                      does not come back), wrong_key_purpose (a key keeps its purpose)
  ///   session_opened     the same; unknown_identity (also: a key that is not this identity's), revoked_key,
  ///                      wrong_key_purpose, token_expired, token_spent, session_expired
  ///   session_renewed    taken_over, session_expired, revoked_key, token_expired, token_spent
  ///   inbox_taken        taken_over, session_expired, revoked_key
  ///   program_stored     version_conflict (the same program was announced with another size), corrupt (the parts are not the
  ///                      program)
  ///   bot_deployed       what its identity says; already_exists (another bot has the name), not_found (parts of the program
  ///                      are missing), not_authorized (its identity is not the bot, or somebody else owns the bot),
  ///                      bad_signature, and of its signer's key: unknown_identity, revoked_key, wrong_key_purpose;
  ///                      version_conflict (its step is not the next one)
  ///   bot_started        not_found (not deployed)
  ///   bot_committed      not_found; taken_over (a newer epoch stands); version_conflict (a turn is not the next one of its
  ///                      conversation, or its cause is gone, or the operator has paused it); what the first refused message of
  ///                      its batch says. Then nothing at all has happened
  ///   bot_ordered        not_found (the bot, the dead letter, the release, the user); a rollback also as bot_deployed
  ///   sealing_key_named, tree_head_signed: see storage/seals/sealing.hpp
  ///   watch_granted: see storage/views/watchers.hpp
  ///   roster_changed, and not_invited and banned of identities and sessions: see storage/views/roster.hpp
  ///   forgetting: see storage/retention/erasure.hpp
  ///   reader_named: see storage/views/readers.hpp
  ///   file_changed: see storage/views/files.hpp
  ///   account_saved: see storage/views/accounts.hpp
  ///   node_vouched       bad_signature
  ///   level_raised       version_conflict (a higher level stands)
  ec code = ec::malformed;
  /// batch_accepted, bot_committed: one for each message of the batch, in its order.
  std::vector<outcome> outcomes;
  /// Sessions: the epoch that stands for this client id (that of the connection if ok). bot_started, bot_committed: the
  /// bot's epoch.
  std::uint64_t epoch = 0;
  /// session_opened: epoch of the connection that lost this client id; 0: there was none.
  std::uint64_t replaced_epoch = 0;
  /// identity_published, session_opened with an identity: newest version of the identity that stands, if one does.
  link standing;
  /// identity_published: the identity. session_*: the same. bot_*: the bot. key_collision: see `object`.
  permalink identity;
  /// key_collision: the identity that holds the key.
  permalink object;
  /// identity_published: the entry that published this version, which may be an earlier one.
  log_index published{};

  bool all_good() const {
    return code == ec::ok && std::all_of(outcomes.begin(), outcomes.end(), [](const auto& each) { return each.good(); });
  }
};

} // namespace signet
