#pragma once
// ENCRYPTION AT REST: how a data directory gets its data key, another lock for it, and how it loses it again.
//
// DATA/keys/data.key   the lock (messages/envelope/operator_key.hpp) of the key that encrypts the store and the seeds beside it
//
// A new directory is encrypted from its first byte on. One that stands is rewritten while its node is stopped: data.key and the seeds are
// changed when the new store is whole, just before (encrypting) or after (decrypting) it takes the old one's place. Broken off in
// between, a data.key stands beside a store in the clear: no node starts there, and either command goes on.

#include "messages/envelope/operator_key.hpp"
#include "storage/compaction/rewriting.hpp"

namespace signet {

/// Whether there is something to open. Of a store that was set aside, too: its key is that of the directory around it.
bool holds_data_key(const std::filesystem::path& data);
/// configuration: another operator key, with what to do. Errors of read_secret_file.
result<std::shared_ptr<const data_key>> open_data_key(const std::filesystem::path& data, const operator_key& with);
/// For a node and whoever makes one: also where nothing stands yet. configuration: a store stands there in the clear, and stays.
result<std::shared_ptr<const data_key>> open_or_make_data_key(const std::filesystem::path& data, const operator_key& with,
                                                              bool store_goes = false);

struct encryption_options {
  std::filesystem::path data;
  std::function<void(std::uint64_t rows, std::uint64_t total)> progress = {};
};
/// already_exists: it is encrypted, and its seeds are now if they were not. Errors of rewrite_store.
status encrypt_data(const encryption_options& options, const operator_key& with);
/// not_found: it is not encrypted.
status decrypt_data(const encryption_options& options, const operator_key& with);

/// Another operator key for the same data key, also while the node runs: it has read the old lock. A crash leaves one or the other.
status change_lock(const std::filesystem::path& data, const operator_key& from, const operator_key& to);

/// What is written there belongs to whoever writes it, and the node has to read it.
status may_change(const std::filesystem::path& data);

} // namespace signet
