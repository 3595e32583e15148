#pragma once
// SEALING: what the log says of tree heads, sealing keys and messages to be sealed. The first half is called by apply within its
// transaction: functions of (state, entry). The second half answers questions.

#include "messages/entries/entry_reader.hpp"
#include "messages/entries/entries.hpp"
#include "messages/envelope/seal.hpp"
#include "messages/outcome.hpp"
#include "storage/seals/stored_tree.hpp"
#include "storage/tables/tables.hpp"
#include "storage/views/bot_seals.hpp"

#include <span>

namespace signet::storage {


/// A tree head reaches at most so much further than the one before: every node computes that much within one turn.
inline constexpr std::uint64_t tree_growth_max = 16'384;

// ---- apply -----------------------------------------------------------------------------------------------------------

/// Keeps what was accepted of the entry's batch, unless it was all, or seals have not begun.
void keep_acceptance(write_txn& txn, log_index index, const entry_content& entry, std::span<const outcome> outcomes);

/// ok, also if it stands already; bad_signature; revoked_key (it was replaced, and does not come back); key_collision (it is
/// that of another node).
ec name_sealing_key(write_txn& txn, log_index index, const cluster_id& cluster, const sealing_key_claim& claim);

/// `head` without its cluster. ok; not_authorized (no sealing key, or a replaced one); version_conflict (not above the head before,
/// in size or time); too_large (beyond tree_growth_max, or this very entry); bad_signature; corrupt (this log has another root).
ec take_tree_head(write_txn& txn, log_index index, const cluster_id& cluster, tree_head head);

// ---- questions -------------------------------------------------------------------------------------------------------

/// The newest tree head.
std::optional<tree_head> find_tree_head(const read_txn& txn);
/// The first one that covers this record.
std::optional<tree_head> find_tree_head_over(const read_txn& txn, log_index index);

struct sealing_key_found {
  public_key key;
  sealing_key_row row;
};
/// In order of key.
std::vector<sealing_key_found> read_sealing_keys(const read_txn& txn);
/// With which this key was named; nothing: it is no sealing key.
std::optional<sealing_key_claim> find_claim(const read_txn& txn, const public_key& key);

/// For the message at `leaf` of that entry, under the first tree head that covers it: the same as long as that head is kept. Nothing: it is not
/// covered yet, or no such message was accepted there.
std::optional<seal> make_seal(const read_txn& txn, stored_tree& tree, log_index index, std::uint32_t leaf);

struct message_place {
  log_index index{};
  std::uint32_t leaf = 0;
};
/// Where the message stands that has this link: looks through the log, newest first. At most `entries_max` entries in one call,
/// from `from` down, which moves on; 0: the beginning is reached.
std::optional<message_place> find_accepted(const read_txn& txn, const link& message, log_index& from, std::size_t entries_max);

/// What a sealer must know.
struct sealing_picture {
  cluster_id cluster;                ///< zero: not founded
  log_index applied{};
  std::uint64_t size = 0;            ///< of the newest tree head; 0: none
  wall_ms time{};                    ///< its
  wall_ms time_min{};                ///< of the next one
  std::optional<wall_ms> waits_since;  ///< time of the first entry behind it that is no tree head; nothing: all is sealed
  bool key_stands = false;
};
sealing_picture read_sealing(const read_txn& txn, const public_key& key = {});

/// What may be signed as the root of the first `size` records, all applied: computed twice, by two ways, the second one from the
/// bytes of the records, and consistent with the newest tree head. `corrupt`: they do not agree, so nothing may be signed.
result<digest> root_to_sign(const environment& store, std::uint64_t size);

} // namespace signet::storage
