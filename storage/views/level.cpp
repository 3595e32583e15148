#include "storage/views/level.hpp"

#include "messages/entries/entries.hpp"
#include "messages/entries/entry_reader.hpp"
#include "messages/envelope/aligned.hpp"
#include "storage/tables/tables.hpp"

namespace signet::storage {

std::uint32_t find_level(const read_txn& txn) {
  const auto row = get<table::state>(txn, {"level"});
  // Stored data: a log of 0.1.0 has no level. Nor has a new log before its first entries.
  return row && row->raw.size() == 4 ? read_u32(row->raw.data()) : level_first;
}

ec raise_level(write_txn& txn, std::uint32_t level) {
  const auto stands = find_level(txn);
  if (level < stands)
    return ec::version_conflict;
  if (level > stands) {
    bytes row;
    append_u32(row, level);
    put<table::state>(txn, {"level"}, {row});
  }
  return ec::ok;
}

status check_readable(bytes_view entry, std::uint32_t level) {
  const auto number = entry_kind_number(entry);
  if (!number)
    return {}; // no entry at all: apply refuses it on every node
  if (!is_known_kind(*number) || level_of(static_cast<entry_kind>(*number)) > level)
    return fail(ec::wrong_format,
                "a log entry of kind " + std::to_string(*number) + ", which a newer release has written");
  const auto kind = static_cast<entry_kind>(*number);
  if (kind != entry_kind::bot_started && kind != entry_kind::level_raised)
    return {};
  // These two name rules, which may be newer, too.
  const aligned_bytes copy{entry};
  const auto content = read_entry(copy.view());
  if (!content && content.error().code == ec::wrong_format)
    return std::unexpected(content.error());
  if (const auto* raised = content ? std::get_if<level_content>(&content->what) : nullptr;
      raised != nullptr && raised->level > level)
    return fail(ec::wrong_format,
                "level " + std::to_string(raised->level) + ", and this node reads " + std::to_string(level));
  return {};
}

status check_writable(bytes_view entry, std::uint32_t level) {
  if (trailer_of(entry))
    return fail(ec::malformed, "a redacted record cannot be proposed as a new entry");
  if (auto good = check_readable(entry); !good)
    return good;
  const auto kind = static_cast<entry_kind>(entry_kind_number(entry).value_or(0));
  if (level_of(kind) > level)
    return fail(ec::wrong_format, std::string{name(kind)} + " needs cluster feature level " +
                                      std::to_string(level_of(kind)) + ", and the cluster is at " +
                                      std::to_string(level) +
                                      ": a node runs an older release; see signet cluster status");
  return {};
}

} // namespace signet::storage
