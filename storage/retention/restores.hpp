#pragma once
// What a log says about the restores in its history. Each has a security event, which retention never deletes.

#include "messages/entries/entries.hpp"
#include "storage/views/read.hpp"

namespace signet::storage {

/// The store was restored from a backup, and no operator has made its cluster live, which writes the event.
bool is_on_hold(const read_txn& txn);
/// The time of the backup's last entry. Nothing is pruned on hold.
std::optional<wall_ms> time_of_restored_backup(const read_txn& txn);
/// The event that ends the hold, and starts a new history of the cluster.
security_event make_restore_event(const read_txn& txn);
/// The time of the backup's last entry, if the detail of a restore event gives it.
std::optional<wall_ms> backup_time_in(std::string_view detail);

/// 0: the cluster has never been restored.
wall_ms last_restore_time(const read_txn& txn, wall_ms now);
/// A key announcement from before this time may name a key that its device deleted in a period that a restore has
/// rolled back. Such a device announces a newer key when it connects. 0: no restore has rolled back enough.
wall_ms keys_stale_before(const read_txn& txn, wall_ms now);
/// When something that was valid until `expiry` expires. Each restore of a backup that was taken before it had expired
/// starts its lifetime again, because that restore may have rolled back its use.
wall_ms expiry_after_restores(const read_txn& txn, wall_ms expiry, std::uint64_t lifetime_ms, wall_ms now);

} // namespace signet::storage
