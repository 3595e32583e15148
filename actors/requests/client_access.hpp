#pragma once
// Decides whether a client may send a type to an actor, or run one of its queries. Every route ends here.
//
// The bot's manifest names clients, and the operator binds each name to identities. A binding is a setting of the bot
// that holds a permalink, so no choice of an alias, a member's label or a gateway account's name can acquire it.

#include "client_rules.hpp"
#include "storage/lmdb/environment.hpp"

namespace signet {

/// A node that reads less cannot parse a manifest that names clients.
inline constexpr std::uint32_t level_of_named_clients = 5;

/// A binding is a setting without a value, named "client NAME=PERMALINK".
std::string grant_of_client(std::string_view name, const permalink& who);

/// Fails with not_found if no client may do that, and with not_authorized if only others may.
status check_client_access(const storage::read_txn& txn, const permalink& bot, const bots::program_manifest& program,
                           const permalink& client, const bots::client_attempt& attempt);

} // namespace signet
