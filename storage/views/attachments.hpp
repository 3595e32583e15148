#pragma once
// ATTACHMENTS: the files that messages name, and the versions of objects that they carry (docs/protocol.md, 18 and 19).

#include "storage/views/read.hpp"

namespace signet::storage {

struct applying;

/// The attachments of one batch. All are validated before any is written.
class attachment_plan {
public:
  void clear();
  /// file_missing, object_fork, malformed. A bot's message is taken without its file: that may go at any moment, and
  /// the bot could do nothing.
  std::optional<outcome_code> judge(const read_txn& txn, const message_header& message, bool of_bot) const;
  /// It is accepted. Gives the size of its file.
  std::uint64_t take(const read_txn& txn, std::uint32_t leaf, const message_header& message);
  void write(write_txn& txn, log_index index) const;

private:
  std::vector<std::tuple<std::uint32_t, attachment_row, carrier_row>> taken_;
  std::map<digest, object_row> newest_;
};

/// The size of the file that this message names; 0: none.
std::uint64_t carried_file_bytes(const read_txn& txn, log_index index, std::uint16_t leaf);
/// The contents of these messages have gone.
void drop_attachments(applying& at, log_index index, const std::set<std::uint16_t>& leaves);

/// Keeps the file, if it exists, until its holder releases it. A holder is a message, or zero for an account snapshot.
void hold_file(write_txn& txn, const digest& id, const event_key& holder, const carrier_row& between);
/// Deletes the file if this was its last holder.
void release_file(applying& at, const digest& id, const event_key& holder);

/// A message from or to `who` that carries this. Of `what` the message does not count.
std::optional<event_key> find_carrier(const read_txn& txn, const carrier_key& what, const permalink& who);
/// The highest version that `who` may read, up to `up_to`.
std::optional<carrier_key> find_version_for(const read_txn& txn, const permalink& object, const permalink& who,
                                            std::uint32_t up_to = UINT32_MAX);

} // namespace signet::storage
