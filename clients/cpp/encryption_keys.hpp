#pragma once
// The keys with which an identity of this home reads private messages.
//
//   HOME/identities/NAME/reading/CLUSTER-TIME   a secret key, made at that time; 0600
//   HOME/identities/NAME/reading/CLUSTER-TIME.ended   when the cluster was first seen to show a newer one
//   HOME/identities/NAME/reads-with             "no key" if its owner has asked for plaintext; see reads_with

#include "clients/cpp/client.hpp"
#include "messages/envelope/box.hpp"

namespace signet::client_core {

/// Whether this identity announces a key, or a request for plaintext.
enum class reads_with : std::uint8_t { signet, no_key };
reads_with how_it_reads(const own_identity& who);
status note_how_it_reads(const own_identity& who, reads_with how);

/// Makes the cluster show this device's newest key, a new one after 30 days; or that it has none.
status announce_encryption_key(const home& where, const own_identity& who, client& node);
/// The same for a client with this privacy mode. With off, it asks for plaintext unless the device has announced a key.
status announce_for_privacy(const home& where, const own_identity& who, client& node, std::string_view privacy);
/// As announce_encryption_key(), for callers that continue without it: a failure is a warning.
bool try_announce_encryption_key(const home& where, const own_identity& who, client& node, const warning_handler& warn);
/// Makes a new key for each cluster that has one. The next announcement there names it.
status replace_encryption_keys(const home& where, const own_identity& who, client& node);
/// Deletes keys whose lifetime and use both ended a week ago, if the inbox ends at `read_up_to`.
void delete_old_encryption_keys(const home& where, const own_identity& who, client& node, inbox_position read_up_to);
/// Oldest first.
result<std::vector<encryption_secret>> load_encryption_keys(const own_identity& who, const cluster_id& cluster);

} // namespace signet::client_core
