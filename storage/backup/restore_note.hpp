#pragma once
// DATA/restored: what `signet restore` leaves for the node to do before it serves. It is an erasure list whose time is
// that of the restore.

#include "storage/backup/erasure_list.hpp"

#include <filesystem>

namespace signet::storage {

inline constexpr std::string_view restore_note_name = "restored";

/// Durable when it returns.
status write_restore_note(const std::filesystem::path& data, const erasure_list& what);
/// Nothing: this node has nothing left to do.
result<std::optional<erasure_list>> read_restore_note(const std::filesystem::path& data);
void remove_restore_note(const std::filesystem::path& data);

} // namespace signet::storage
