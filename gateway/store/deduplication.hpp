#pragma once
// Keys that make a repeated request harmless: the Idempotency-Key of HTTP, and the packet identifier of QoS 2.
//
// A key is stored in the tag of its message, so it becomes durable in the same commit as the signed bytes. It moves to
// the table `keys` in the commit that records the message as accepted. After a crash it is therefore in one of the two
// places, unless the message was never published.
//
//   tag         submission id 8 ‖ [fingerprint 32 ‖ name]
//   name        'i' ‖ keyed hash of the header 32  |  'q' ‖ session token 8 ‖ packet id 2 ‖ fingerprint 32
//   keys        account ‖ name → fingerprint 32 ‖ link 32 ‖ private u8 ‖ [id of a reply that was deleted, as text];
//               shorter if it was damaged
//   replies     account ‖ name → author 32 ‖ expiry u64 ‖ the reply as JSON; empty while a subject's request is open
//   key_expiry  time u64 ‖ account ‖ name → 'r' if only the reply expires; otherwise any further names, each sized

#include "gateway/store/store.hpp"

namespace signet::gateway {

inline constexpr std::chrono::hours idempotency_key_lifetime{24}, open_request_lifetime{30 * 24};

struct deduplication_key {
  std::string name;
  digest fingerprint; ///< of the message that was sent under it
};
deduplication_key idempotency_key(const account_config& account, std::string_view header, const digest& fingerprint);
/// A client that has lost its session state may reuse a packet identifier, so another fingerprint is another key.
deduplication_key packet_key(std::uint64_t session, std::uint16_t packet, const digest& fingerprint);
bool is_packet_key(const deduplication_key& key);
/// It is stored, and expires, like an idempotency key.
deduplication_key will_key(const account_config& account, std::uint64_t number);
/// The same for a publish that was set aside.
deduplication_key refusal_key(const account_config& account, std::uint64_t number, wall_ms time);
/// The name under which a request to an actor is stored after status 202, so that its sender can ask for it by its id.
/// With a fingerprint of zero, nobody can ask, and the reply is discarded.
std::string request_key_name(const account_config& account, const permalink& bot, const link& request);

/// The name under which it is remembered that a callback was answered.
std::string callback_key_name(const account_config& account, std::string_view token);

std::string make_tag(std::uint64_t submission, const std::optional<deduplication_key>& key);
std::uint64_t submission_in(std::string_view tag);
std::optional<deduplication_key> key_in(std::string_view tag);

std::optional<accepted_key> find_key(const storage::read_txn& txn, const account_id& account, const std::string& name,
                                     wall_ms now);
void put_key(storage::write_txn& txn, const account_id& account, const std::string& name, const accepted_key& what,
             std::chrono::hours lifetime = idempotency_key_lifetime);
using named_key = std::pair<std::string, accepted_key>;
void put_keys(storage::write_txn& txn, const account_id& account, std::span<const named_key> keys,
              std::chrono::hours lifetime = idempotency_key_lifetime);

struct stored_reply {
  permalink author;  ///< or the subject to whom it is addressed
  wall_ms expires{}; ///< 0: with its key
  std::string json;
};
/// It does nothing unless the key is accepted.
void put_reply(storage::write_txn& txn, const account_id& account, const std::string& name, const stored_reply& reply);
/// Gives the key `to` the reply of the key `from`, if that has one.
void copy_reply(storage::write_txn& txn, const account_id& account, const std::string& from, const std::string& to);
/// Erases the account's replies whose person `selects` chooses. A repeat is then told that its reply is gone.
void erase_replies(storage::write_txn& txn, const account_id& account,
                   const std::function<bool(const permalink&)>& selects);
/// Gives this reply to the account's open requests of the subjects that `selects` chooses.
void end_open_requests(storage::write_txn& txn, const account_id& account,
                       const std::function<bool(const permalink&)>& selects, const std::string& json);
/// The rows that put_reply() would write, and one with which the key then ends like a new idempotency key. Empty: the
/// key is unknown or has its reply.
std::vector<row_change> plan_late_reply(const storage::read_txn& txn, const account_id& account,
                                        const std::string& name, const std::function<stored_reply()>& reply);

/// Prefixes in `keys`. In the rows of the first one, a session token follows it.
bytes packet_keys_of(const account_id& account);
bytes packet_keys_of(const account_id& account, std::uint64_t session,
                     std::optional<std::uint16_t> packet = std::nullopt);
/// Submits a change that erases a bounded number of keys and replies, if there are any.
void erase_expired_keys(store& from, wall_ms now);

} // namespace signet::gateway
