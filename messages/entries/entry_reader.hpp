#pragma once
// ENTRY: a log entry as plain data. Everything is read out of the bytes before anybody acts on it, so that bytes which
// break half-way cannot have half an effect.

#include "messages/entries/deletions.hpp"
#include "messages/entries/entries.hpp"
#include "messages/envelope/batch.hpp"
#include "messages/envelope/identity.hpp"
#include "messages/envelope/seal.hpp"
#include "messages/entries/husk.hpp"

#include <optional>
#include <variant>

namespace signet {

/// Of one serialised LogEntry: a whole batch and room for what stands around it.
inline constexpr std::size_t entry_bytes_max = batch_bytes_max + 65536;

// One struct for each kind, where messages/entries/entries.hpp has none that fits. Views live as long as the bytes.
struct founded_content { cluster_id cluster; };
struct identity_content { bytes_view published; };
struct opened_content {
  signet::session_key key;
  wall_ms expires{};
  token_claim token;
  bytes_view identity;
  digest invitation{};
};
struct batch_content { bytes_view batch; };
struct program_content {
  digest program;
  std::uint64_t size_bytes = 0;
  std::uint32_t part = 0;
  bytes_view data;
};
struct started_content {
  permalink bot;
  std::uint16_t rules = 0;
};
struct level_content { std::uint32_t level = 0; };
struct clock_content {};
struct committed_content {
  permalink bot;
  std::uint64_t epoch = 0;
  std::vector<bot_turn> turns;
  bytes_view batch;
};

struct entry_content {
  wall_ms time{};
  entry_kind kind = entry_kind::unreadable;
  std::variant<std::monostate, founded_content, identity_content, opened_content, session_renewal,
               std::vector<session_closing>, batch_content, std::vector<cursor_moved>, std::vector<security_event>,
               program_content, bot_deployment, started_content, committed_content, bot_order_given, inbox_taking,
               sealing_key_claim, tree_head, watch_grant, level_content, clock_content, member_ordered, roster_change, node_vouched, forgetting,
               reader_record, file_change, found_copies, std::vector<erasure>>
    what;
  std::optional<remains> left;  ///< of a husk
};

/// `aligned` must stand on a word boundary and outlive what is returned. `too_large`, `malformed`; `wrong_format`: a kind,
/// or rules for bots, that this version does not know.
result<entry_content> read_entry(bytes_view aligned);

/// Only the batch of an entry, of an author or of a bot. Empty: it has none.
bytes_view batch_in_entry(bytes_view aligned);
/// Whom the turns of a bot reach beside the recipients of its batch: audiences, and other bots.
std::vector<permalink> others_reached_by(bytes_view aligned);

/// With what is known of its messages that are gone. Nothing: it has none that can be read. Lives as long as the bytes of the entry.
std::optional<stored_batch> batch_of(const entry_content& entry);
/// Likewise the version of a person that it publishes.
std::optional<identity_version> version_of(const entry_content& entry);

/// The batch of one entry, and the memory it lives in.
struct loaded_batch {
  aligned_bytes raw;
  stored_batch batch;
};
/// From the payload of a record; nothing: the entry holds no batch, or none that can be read.
std::optional<loaded_batch> load_batch(bytes_view payload);

} // namespace signet
