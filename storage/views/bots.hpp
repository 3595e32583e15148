#pragma once
// BOTS in the views: programs, releases, conversations, timers, dead letters. Functions of (state, entry), called by apply
// within its transaction; what depends on batches stays with apply.
//
// The rule that everything else follows from: a turn counts only if it is the next one of its conversation, for a cause
// that still waits, under the newest epoch. So two nodes that both believe to run a bot, a proposal that is sent again and a
// runner that has lost its memory can do no harm.
//
// An entry means for ever what it meant when it was written, down to each write and their order, which the state hash covers; or a
// store would no longer be what its log says. So what changes here has a number, which a node names when it begins to run a bot (botStarted):
//   0   A turn that had begun before its conversation, or its bot, was paused is refused.
//   1   It counts: a pause keeps new turns from beginning, and that is the runner's business. A pause does not lead past a
//       dead letter. Below feature level 5, dead letters are evicted (letters.hpp); in 0 none. Presence is
//       counted here; in 0 a runner says whatever it has heard.

#include "messages/entries/entries.hpp"
#include "messages/envelope/identity.hpp"
#include "messages/errors.hpp"
#include "storage/tables/tables.hpp"

#include <span>

namespace signet::storage {

/// ok; version_conflict: parts of another size stand there; corrupt: all parts are there, and are not that program; they are gone.
ec store_program_part(write_txn& txn, const digest& program, std::uint64_t size_bytes, std::uint32_t part, bytes_view data);

// Who deploys a name for the first time owns it, and says from then on what it runs: an identity, by any of its sign keys. The
// bot's own identity stands for those who run the cluster. They can hand a bot over; that is an order like others, and needs no
// signature, since whoever can give it runs a node.

/// `bot`: the version of its identity that comes with the deployment, and is not published yet. ok, already_exists, not_found,
/// bad_signature; not_authorized (somebody else owns it), unknown_identity, revoked_key, wrong_key_purpose (of the signer);
/// version_conflict (another step is the next one, or a removal of the bot is unfinished).
ec judge_deployment(const read_txn& txn, const cluster_id& cluster, const bot_deployment& what, const identity_version& bot);
/// Of each bot: the newest ones, which can be run again. A deployment forgets what is older, and the programs that no bot has a
/// release of any more; the log still holds them. At most so many releases at once: one more than comes. A release to which an
/// invocation is pinned stays.
inline constexpr std::size_t bot_releases_kept = 5, bot_releases_forgotten_max = 2;
/// Its identity is published. Which release it is: `index`, or the one that runs if that is the very same.
log_index write_deployment(write_txn& txn, log_index index, wall_ms now, const bot_deployment& what);

/// The release, and its program unless another release has the same.
void forget_release(write_txn& txn, const permalink& bot, log_index release);

/// The first run of messages of this user behind `after`.
std::optional<std::pair<bot_queue_key, bot_queue_row>> first_queued(const read_txn& txn, const permalink& bot, const permalink& user,
                                                                    inbox_position after);
/// A run of messages from `user` has come into the inbox of this bot.
void queue_for_bot(write_txn& txn, const permalink& bot, const permalink& user, inbox_position last, const bot_queue_row& run);
/// The state and the timers of a turn.
void write_effects(write_txn& txn, const permalink& bot, const bot_turn& turn);
/// Memory, timers, waiting messages, seals, invocations and dead letters of one conversation go. Its numbers stay, so no turn of it counts twice.
void forget_user(write_txn& txn, const permalink& bot, const permalink& user);

/// This row is about an erased person. If it is a step of a handler that blocks its actor, the handler cannot resume, so a
/// cancellation ends its wait now, and the runner makes it a dead letter.
void end_wait_without_step(write_txn& txn, const actor_row_key& row);

/// In place of a dead letter's number, for who cannot know it yet.
inline constexpr std::uint64_t letter_to_come = UINT64_MAX;
// Presence: a user is online while a session of his stands. Each change has a number, and waits for its turn like a message. A bot is
// told the changes behind the first turn with a user; until it hears otherwise, he is online.

bool is_online(const read_txn& txn, const permalink& user);
/// The same for bots, which do not count background sessions.
bool is_present(const read_txn& txn, const permalink& user);
/// He has come or gone, for every bot that has had a turn with him and wants to know.
void note_presence(write_txn& txn, log_index index, const permalink& user, bool online);
/// From here on the bot is told, or is not, as the manifest of what it runs wants it.
void watch_presence(write_txn& txn, log_index index, const permalink& bot);

/// Where a conversation stands after a turn. `new_letter`: what its cause becomes, if it is set aside and was none before.
void move_on(conversation_row& row, const bot_turn& turn, std::uint64_t new_letter = letter_to_come);

enum class turns_verdict : std::uint8_t {
  fine,
  repeated,  ///< all of them have happened already, under this epoch
  refused,
};
/// Judges all turns of one entry, in order, each after those before it.
turns_verdict judge_turns(const read_txn& txn, const permalink& bot, const bot_row& row, std::span<const bot_turn> turns);
/// The same turns, judged fine. `row` is changed and written.
void write_turns(write_txn& txn, log_index index, wall_ms now, const permalink& bot, bot_row& row, std::span<const bot_turn> turns);

/// By which rules the bot is judged from here on.
void judge_by(write_txn& txn, const permalink& bot, std::uint16_t rules);
/// ok, not_found; of a rollback also what judge_deployment says.
ec obey_order(write_txn& txn, log_index index, const bot_order_given& order);

} // namespace signet::storage
