#pragma once
// Encrypted data directories and locked backups, for every command that reads one: what opens them comes from a file or a terminal, never
// from an argument or the environment.

#include "messages/envelope/operator_key.hpp"
#include "storage/lmdb/environment.hpp"
#include "storage/setup/settings.hpp"
#include "tools/cli/output.hpp"

#include <filesystem>

namespace signet::cli {

/// The flag, else the variable that overrides storage.key_file; empty: neither.
std::string key_file_of(const common_flags& flags);
/// A key file or a passphrase file (key_file.hpp). "-": asks on the terminal, as `what`. A `fresh` one will lock new data, so it is asked for
/// twice, and a file is refused at once if it cannot lock.
result<operator_key> read_operator_key(const std::string& file, const std::string& what, bool fresh = false);

/// The key of a data directory, and what has opened it; nothing: it is not encrypted.
struct unlocked_data {
  std::shared_ptr<const data_key> key;
  std::optional<operator_key> with;
};
/// configuration: no key, or another one, was named.
result<unlocked_data> unlock_data(const std::filesystem::path& data, const common_flags& flags);
/// The same for a node, as storage.key_file says; a new data directory gets its key here. Into settings.encrypted_by. `recovers`: a store
/// that stands in the clear will be put aside.
status unlock_node(node_settings& settings, bool recovers = false);
/// Its store, for reading.
result<std::unique_ptr<storage::environment>> open_store(const std::filesystem::path& data, const common_flags& flags);

} // namespace signet::cli
