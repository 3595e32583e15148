#pragma once
// The keys and the identity of a bot. A bot may run on any node, so its keys follow from the cluster's secret, 32 bytes in
// DATA/keys/cluster.seed, which every node of the cluster holds: nothing else has to be handed over, and a crash before the
// identity is published repeats the same publication.

#include "messages/envelope/data_key.hpp"
#include "messages/envelope/identity.hpp"
#include "messages/envelope/key_folder.hpp"

#include <optional>
#include <string>

namespace signet {

struct bot_keys {
  signing_key update;  ///< signs the next version of the bot's identity
  signing_key sign;    ///< signs its messages
};

/// Lower-case letters, digits, '-', '_'; 1 to 64 of them: it becomes part of file names.
bool is_bot_name(std::string_view name);

/// DATA/keys/cluster.seed: loads it, or makes it if there is none. For the node that founds a cluster, and for one alone.
result<root_secret> load_or_make_cluster_secret(const key_folder& folder, random_source& random);
/// `not_found`: this node has not been given it yet.
result<root_secret> load_cluster_secret(const key_folder& folder);
/// What another node of the cluster has handed over. The same again is fine; `already_exists`: another one stands here.
status keep_cluster_secret(const key_folder& folder, const root_secret& secret);

/// The same on every node. `configuration`: a bad name.
result<bot_keys> derive_bot_keys(const root_secret& secret, std::string_view bot_name);
/// Version 1: both keys, and the name as profile. The same bytes each time.
result<identity_version> first_bot_identity(const bot_keys& keys, std::string_view bot_name);

/// Under which the log holds the secrets among its settings.
result<data_key> find_settings_key(const key_folder& folder, std::string_view bot_name);

/// Its seed is the secret of Web Push with this name.
signing_key derive_push_seed(const root_secret& secret, std::string_view name);

/// The secret of the gateway that the nodes run.
signing_key derive_gateway_key(const root_secret& secret);

/// Who the bot of this name is in this cluster.
struct bot_identity {
  permalink who;
  bot_keys keys;
  identity_version first;
};
/// `not_found`: this node has not been given the secret yet.
result<bot_identity> find_bot_identity(const key_folder& folder, std::string_view bot_name);

} // namespace signet
