#pragma once
// Keys and values of the tables that bots need; the tables themselves stand in tables.hpp. Integers are big-endian.

#include "messages/entries/entries.hpp"
#include "storage/tables/row_parts.hpp"

#include <vector>

namespace signet::storage {

/// bot 32 ‖ number u64
struct bot_number_key {
  permalink bot;
  std::uint64_t number = 0;
  bool operator==(const bot_number_key&) const = default;
  void encode(key_bytes& out) const;
  static std::optional<bot_number_key> decode(bytes_view raw);
};

/// bot 32 ‖ user 32
struct bot_user_key {
  permalink bot, user;
  bool operator==(const bot_user_key&) const = default;
  void encode(key_bytes& out) const;
  static std::optional<bot_user_key> decode(bytes_view raw);
};

/// bot 32 ‖ user 32 ‖ last position u64
struct bot_queue_key {
  permalink bot, user;
  inbox_position last{};
  bool operator==(const bot_queue_key&) const = default;
  void encode(key_bytes& out) const;
  static std::optional<bot_queue_key> decode(bytes_view raw);
};

/// bot 32 ‖ due u64 ‖ user 32 ‖ name, 1 to 64 bytes, to the end
struct bot_timer_key {
  permalink bot;
  wall_ms due{};
  permalink user;
  std::string name;
  bool operator==(const bot_timer_key&) const = default;
  void encode(key_bytes& out) const;
  static std::optional<bot_timer_key> decode(bytes_view raw);
};

/// bot 32 ‖ user 32 ‖ name, 1 to 64 bytes, to the end
struct bot_timer_name_key {
  permalink bot, user;
  std::string name;
  bool operator==(const bot_timer_name_key&) const = default;
  void encode(key_bytes& out) const;
  static std::optional<bot_timer_name_key> decode(bytes_view raw);
};

/// program 32 ‖ part u32
struct program_part_key {
  digest program;
  std::uint32_t part = 0;
  bool operator==(const program_part_key&) const = default;
  void encode(key_bytes& out) const;
  static std::optional<program_part_key> decode(bytes_view raw);
};

/// epoch u64 ‖ release u64 ‖ turns u64 ‖ failures u64 ‖ letters u64 ‖ dead letters u64 ‖ paused u8 ‖ name
struct bot_row {
  std::uint64_t epoch = 0;         ///< index of the newest BotStarted; 0: no node has run it yet
  log_index release{};             ///< the BotDeployed whose program runs; 0: the bot was removed
  std::uint64_t turns = 0;         ///< done, of all conversations
  std::uint64_t failures = 0;      ///< attempts that failed
  std::uint64_t letters = 0;       ///< number of the newest dead letter
  std::uint64_t dead_letters = 0;  ///< that stand
  bool paused = false;             ///< by the operator
  std::string name;
  bool operator==(const bot_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<bot_row> decode(bytes_view raw);
};

/// rules u16 ‖ owner 32 ‖ steps u64 ‖ resting letters u64 ‖ letters dropped u64
struct charter_row {
  std::uint16_t rules = 0;  ///< by which it is judged; see storage/views/bots.hpp
  permalink owner;          ///< who says what it runs; the bot itself: those who run the cluster; zero: nobody has said so yet
  std::uint64_t steps = 0;  ///< deployments and rollbacks by owners
  std::uint64_t resting_letters = 0;  ///< rows of that table
  std::uint64_t letters_dropped = 0;  ///< because there were too many
  bool operator==(const charter_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<charter_row> decode(bytes_view raw);
};

/// program 32 ‖ time u64 ‖ signer 32 ‖ manifest
struct release_row {
  digest program;       ///< zero: built into the node
  wall_ms time{};
  public_key signer;    ///< zero: built in
  std::string manifest;
  bool operator==(const release_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<release_row> decode(bytes_view raw);
};

/// since u64
struct presence_watch_row {
  log_index since{};  ///< of the entry from which on the bot is told who comes and goes
  bool operator==(const presence_watch_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<presence_watch_row> decode(bytes_view raw);
};

/// since u64 ‖ told u64 ‖ newest u64 ‖ online u8
struct presence_row {
  log_index since{};         ///< as in presence_watch_row; where it is another one, this row says nothing any more
  std::uint64_t told = 0;    ///< number of the newest change that the bot has been told
  std::uint64_t newest = 0;  ///< number of the newest one; those between follow one another without a gap, and alternate
  bool online = false;       ///< after the newest
  bool online_after(std::uint64_t change) const { return online == ((newest - change) % 2 == 0); }
  bool operator==(const presence_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<presence_row> decode(bytes_view raw);
};

/// size u64 ‖ parts stored u32
struct program_row {
  std::uint64_t size_bytes = 0;
  std::uint32_t parts = 0;  ///< of program_parts_of(size_bytes)
  bool operator==(const program_row&) const = default;
  bool complete() const { return parts == program_parts_of(size_bytes); }
  void encode(bytes& out) const;
  static std::optional<program_row> decode(bytes_view raw);
};

enum class conversation_status : std::uint8_t {
  running,
  paused,   ///< by the operator; if `letter` is not 0, it stands at that dead letter all the same
  stopped,  ///< at a dead letter
};
std::string_view name(conversation_status status);

/// turn u64 ‖ handled u64 ‖ attempts u32 ‖ status u8 ‖ letter u64 ‖ cause ‖ outside calls
struct conversation_row {
  std::uint64_t turn = 0;       ///< number of the newest turn that is done or set aside
  inbox_position handled{};     ///< messages of this user up to here are dealt with
  std::uint32_t attempts = 0;   ///< that have failed, at `cause`
  conversation_status status = conversation_status::running;
  std::uint64_t letter = 0;     ///< it stands at this dead letter; 0: at none
  bot_cause cause;              ///< means something if attempts > 0, or the turn has begun: no other may be tried before it
  std::vector<bot_outside_call> outside;  ///< made by the failed attempts
  bool operator==(const conversation_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<conversation_row> decode(bytes_view raw);
};

/// json u8 ‖ data
struct bot_state_row {
  bot_memory state;
  bool operator==(const bot_state_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<bot_state_row> decode(bytes_view raw);
};

/// index u64 ‖ first position u64 ‖ leaf list
struct bot_queue_row {
  log_index index{};
  inbox_position first{};
  leaf_list leaves;  ///< leaf i stands at first + i
  bool operator==(const bot_queue_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<bot_queue_row> decode(bytes_view raw);
};

/// due u64
struct due_row {
  wall_ms due{};
  bool operator==(const due_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<due_row> decode(bytes_view raw);
};

/// user 32 ‖ index u64 ‖ time u64 ‖ attempts u32 ‖ cause ‖ payload ‖ error ‖ trace ‖ outside calls
struct dead_letter_row {
  permalink user;
  log_index index{};           ///< of the entry that set it aside last
  wall_ms time{};              ///< of that entry
  std::uint32_t attempts = 0;  ///< all of them
  bot_cause cause;
  bytes payload;               ///< of a timer: its row is gone
  std::string error, trace;
  std::vector<bot_outside_call> outside;
  bool operator==(const dead_letter_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<dead_letter_row> decode(bytes_view raw);
};

} // namespace signet::storage
