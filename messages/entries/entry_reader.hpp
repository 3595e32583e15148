#pragma once
// ENTRY: a log entry as plain data. Everything is read out of the bytes before anybody acts on it, so that bytes which
// break half-way cannot have half an effect.

#include "messages/entries/entry_kinds.hpp"
#include "messages/envelope/batch.hpp"
#include "messages/envelope/identity.hpp"
#include "messages/envelope/seal.hpp"
#include "messages/entries/redaction.hpp"

#include <optional>
#include <variant>

namespace signet {

/// Of one serialised LogEntry: a whole batch and room for what stands around it.
inline constexpr std::size_t entry_bytes_max = batch_bytes_max + 65536;

struct entry_content {
  wall_ms time{};
  entry_kind kind = entry_kind::unreadable;
#define SIGNET_ROW(kind, Member, Content, ...) , Content
  std::variant<std::monostate SIGNET_ENTRY_KINDS(SIGNET_ROW)> what;
#undef SIGNET_ROW
  std::optional<redaction_trailer> left;  ///< of a redacted record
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
