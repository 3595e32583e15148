#pragma once
// Prints the verified entries of an inbox, each one once, over any number of connections.

#include "clients/cpp/inbox_reader.hpp"
#include "tools/cli/messages/messages.hpp"

namespace signet::cli {

class inbox_printer {
public:
  /// The references must outlive this object.
  inbox_printer(const home& where, const message_flags& flags, const common_flags& common)
      : where_{where}, flags_{flags}, common_{common} {}

  /// Prints entries until the limit is reached or one cannot be opened or saved. They are marked in the reader's
  /// history, which the caller saves.
  status print(std::span<const inbox_entry> entries, inbox_reader& reader, file_transfer& files);
  /// Call it for each new connection. Returns the position from which to ask for delivery; 0 means after the cursor.
  inbox_position resume();

  bool is_at_limit() const { return flags_.limit != 0 && printed_ >= flags_.limit; }
  /// The last entry that was handled.
  inbox_position read_up_to() const { return read_up_to_; }
  /// Messages that were skipped because an earlier command had printed them.
  std::uint64_t redelivered() const { return redelivered_; }
  bool has_missed_files() const { return has_missed_files_; }

private:
  status print_entry(const delivered_reference& reference, inbox_reader& reader, file_transfer& files);
  status print_entry(const delivered_message& message, inbox_reader& reader, file_transfer& files);

  const home& where_;
  const message_flags& flags_;
  const common_flags& common_;
  std::uint64_t printed_ = 0, redelivered_ = 0;
  inbox_position read_up_to_{};
  inbox_position resumed_after_{}; // the highest position that earlier connections have handled
  bool has_missed_files_ = false;
};

} // namespace signet::cli
