#pragma once
// Keys and values of the log, identities, lanes, sessions and events. The order of a struct's fields is its format
// (row_codec.hpp).

#include "messages/entries/member_order.hpp"
#include "messages/envelope/identity.hpp"
#include "messages/envelope/token.hpp"
#include "storage/tables/row_parts.hpp"

namespace signet::storage {

/// Written into meta/format when a data directory is made. A reader refuses a store whose min_reader is above it.
/// A log at level n (level.hpp) makes it format n + 1.
inline constexpr std::uint32_t format_version = 6;
/// Older stores than this cannot be read: 1 had other rows for bots, and was never released.
inline constexpr std::uint32_t format_oldest = 2;
/// The log key starts with a group number, so that the log can be split into partitions later. One group today.
inline constexpr std::uint16_t log_group = 0;

// ---- keys and values ------------------------------------------------------------------------------------------------

/// group u16 ‖ index u64
struct log_key {
  log_index index{};
  bool operator==(const log_key&) const = default;
  void encode(key_bytes& out) const;
  static std::optional<log_key> decode(bytes_view raw);
};

/// term u64 ‖ type u8 ‖ previous 32 ‖ payload to the end
struct log_record {
  signet::term term{};
  std::uint8_t type = 0; ///< raft::entry_type: 1 command (payload: serialised LogEntry), 2 barrier, 3 change
  digest previous;       ///< hash of the record before (record_hash); zero for the first record
  bytes_view payload;    ///< a view into the map as long as the row lives
  void encode(bytes& out) const;
  static std::optional<log_record> decode(bytes_view raw);
};
/// The link of the chain: hash, label "log-record", over index u64 ‖ term u64 ‖ type u8 ‖ previous 32 ‖ payload. Of a
/// redacted record: as it was.
digest record_hash(log_index index, const log_record& record);

/// version u32 ‖ min_reader u32
struct format_row {
  std::uint32_t version = format_oldest, min_reader = format_oldest;
  bool operator==(const format_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<format_row> decode(bytes_view raw);
};

/// index u64 ‖ state hash 32 ‖ last time u64
struct applied_row {
  log_index index{};   ///< every entry up to here has been applied
  digest state_hash;   ///< rolling: hash, label "state", over state hash before ‖ index ‖ all writes in order
  wall_ms last_time{}; ///< time of the newest command; the next one is applied at max(its time, this)
  bool operator==(const applied_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<applied_row> decode(bytes_view raw);
};

/// version u32 ‖ link 32 ‖ index u64 ‖ next update key commitment 32 (zero: none)
struct identity_row {
  std::uint32_t version = 0; ///< newest
  signet::link link;         ///< of the newest version
  log_index index{};         ///< of the entry that published it
  digest next_update_key;
  bool operator==(const identity_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<identity_row> decode(bytes_view raw);
};

/// permalink 32 ‖ version u32
struct identity_version_key {
  permalink identity;
  std::uint32_t version = 0;
  bool operator==(const identity_version_key&) const = default;
  void encode(key_bytes& out) const;
  static std::optional<identity_version_key> decode(bytes_view raw);
};

/// index u64 ‖ serialised IdentityVersion to the end
struct identity_version_row {
  log_index index{};
  bytes_view published; ///< a view into the map as long as the row lives
  void encode(bytes& out) const;
  static std::optional<identity_version_row> decode(bytes_view raw);
};

/// permalink 32 ‖ purpose u8 ‖ since u64 ‖ revoked u64
struct key_row {
  permalink identity;
  key_purpose purpose{};
  log_index since{};   ///< first version that held it
  log_index revoked{}; ///< first version that no longer held it; 0: it stands
  bool operator==(const key_row&) const = default;
  bool stands() const { return value(revoked) == 0; }
  void encode(bytes& out) const;
  static std::optional<key_row> decode(bytes_view raw);
};

/// permalink 32 ‖ version u32
struct link_row {
  permalink identity;
  std::uint32_t version = 0;
  bool operator==(const link_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<link_row> decode(bytes_view raw);
};

/// signer 32 ‖ recipient 32 ‖ last n u64
struct lane_run_key {
  lane_id lane;
  lane_number last{};
  bool operator==(const lane_run_key&) const = default;
  void encode(key_bytes& out) const;
  static std::optional<lane_run_key> decode(bytes_view raw);
};

/// A run that had a row of its own until the next one came, and whose leaves follow each other: a row costs ten times
/// as much.
struct pruned_run {
  log_index index{};
  std::uint16_t leaf = 0, count = 0;
  std::uint32_t size_bytes = 0; ///< 0 in a lane
  bool operator==(const pruned_run&) const = default;
};

/// index u64 ‖ first n u64 ‖ link of the last message 32 ‖ leaf list ‖ pruned runs to the end
struct lane_run {
  log_index index{};
  lane_number first{};
  signet::link last_link;
  leaf_list leaves;                 ///< leaf i is the message first + i
  std::vector<pruned_run> before{}; ///< right before `first`, oldest first
  bool operator==(const lane_run&) const = default;
  void encode(bytes& out) const;
  static std::optional<lane_run> decode(bytes_view raw);
};

/// recipient 32 ‖ last position u64
struct inbox_run_key {
  permalink recipient;
  inbox_position last{};
  bool operator==(const inbox_run_key&) const = default;
  void encode(key_bytes& out) const;
  static std::optional<inbox_run_key> decode(bytes_view raw);
};

/// index u64 ‖ first position u64 ‖ size u32 ‖ leaf list ‖ pruned runs to the end
struct inbox_run {
  log_index index{};
  inbox_position first{};
  std::uint32_t size_bytes = 0;     ///< of the bodies of this run together
  leaf_list leaves;                 ///< leaf i stands at first + i
  std::vector<pruned_run> before{}; ///< right before `first`, oldest first
  bool operator==(const inbox_run&) const = default;
  void encode(bytes& out) const;
  static std::optional<inbox_run> decode(bytes_view raw);
};

/// permalink 32 ‖ client id, 1 to 128 bytes, to the end
struct session_row_key {
  permalink identity;
  std::string client_id;
  bool operator==(const session_row_key&) const = default;
  void encode(key_bytes& out) const;
  static std::optional<session_row_key> decode(bytes_view raw);
};

/// device key 32 ‖ epoch u64 ‖ opened u64 ‖ expires u64
struct session_row {
  public_key device;
  std::uint64_t epoch = 0; ///< index of the entry that opened it
  wall_ms opened{};        ///< time of that entry
  wall_ms expires{};       ///< absolute end of the proof
  bool operator==(const session_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<session_row> decode(bytes_view raw);
};

/// expires u64 ‖ session key
struct session_end_key {
  wall_ms expires{};
  session_row_key session;
  bool operator==(const session_end_key&) const = default;
  void encode(key_bytes& out) const;
  static std::optional<session_end_key> decode(bytes_view raw);
};

/// device key 32 ‖ nonce 16: nobody's nonce can spend another's token.
struct nonce_key {
  public_key device;
  token_nonce nonce;
  bool operator==(const nonce_key&) const = default;
  void encode(key_bytes& out) const;
  static std::optional<nonce_key> decode(bytes_view raw);
};

/// ends u64
struct nonce_row {
  wall_ms ends{}; ///< of the token; the row is dropped by the first entries at or after this time
  bool operator==(const nonce_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<nonce_row> decode(bytes_view raw);
};

/// ends u64 ‖ nonce key
struct nonce_end_key {
  wall_ms ends{};
  nonce_key nonce;
  bool operator==(const nonce_end_key&) const = default;
  void encode(key_bytes& out) const;
  static std::optional<nonce_end_key> decode(bytes_view raw);
};

/// permalink 32 ‖ device key 32
struct cursor_key {
  permalink identity;
  public_key device;
  bool operator==(const cursor_key&) const = default;
  void encode(key_bytes& out) const;
  static std::optional<cursor_key> decode(bytes_view raw);
};

/// position u64
struct cursor_row {
  inbox_position position{}; ///< everything up to here has been acknowledged
  bool operator==(const cursor_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<cursor_row> decode(bytes_view raw);
};

/// index u64 ‖ ordinal u32
struct event_key {
  log_index index{};
  std::uint32_t ordinal = 0; ///< among the events of one entry, from 0
  bool operator==(const event_key&) const = default;
  void encode(key_bytes& out) const;
  static std::optional<event_key> decode(bytes_view raw);
};

/// time u64 ‖ count u32 ‖ five fields, each with its length u16 before it: kind, subject, object, detail, source
struct event_row {
  wall_ms time{};
  std::uint32_t count = 1;
  std::string kind;
  bytes subject, object;
  std::string detail, source;
  bool operator==(const event_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<event_row> decode(bytes_view raw);
};

/// count u64 ‖ last index u64
struct counter_row {
  std::uint64_t count = 0;
  log_index last{};
  bool operator==(const counter_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<counter_row> decode(bytes_view raw);
};

/// signer 32 ‖ recipient 32 ‖ n u64 ‖ link of the refused message 32
struct fork_key {
  lane_id lane;
  lane_number n{};
  signet::link refused;
  bool operator==(const fork_key&) const = default;
  void encode(key_bytes& out) const;
  static std::optional<fork_key> decode(bytes_view raw);
};

/// index u64 ‖ leaf u16 ‖ standing index u64
struct fork_row {
  log_index index{}; ///< the entry whose batch holds the refused message and the signature over it
  std::uint16_t leaf = 0;
  log_index standing{}; ///< the entry that holds the message that stands under the same n
  bool operator==(const fork_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<fork_row> decode(bytes_view raw);
};

/// store 16 ‖ server id u64 ‖ term u64 ‖ promised u64 ‖ committed u64 ‖ seen u64 ‖ older stores, 16 each, to the end
struct member_seen_row {
  peer::store_id store;                     ///< that it has now
  std::uint64_t server_id = 0;              ///< that belongs to this store; 0: none seen yet
  signet::term term{};                      ///< the highest one that it has told us
  log_index promised{};                     ///< it has acknowledged entries up to here to the leader of that very term
  log_index committed{};                    ///< it holds everything up to here, and that is committed
  wall_ms seen{};                           ///< when one of these moved; data only
  std::vector<peer::store_id> older_stores; ///< that it had before, newest last; at most older_stores_max
  static constexpr std::size_t older_stores_max = 8;
  bool operator==(const member_seen_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<member_seen_row> decode(bytes_view raw);
};

/// ends u64 ‖ step u64 ‖ node key 32 ‖ index u64
struct watcher_row {
  wall_ms ends{};         ///< of the grant; 0: it was revoked
  std::uint64_t step = 0; ///< of the newest entry about this watcher
  public_key node;        ///< who signed that
  log_index index{};      ///< where it stands
  bool operator==(const watcher_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<watcher_row> decode(bytes_view raw);
};

} // namespace signet::storage
