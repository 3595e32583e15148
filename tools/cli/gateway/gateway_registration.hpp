#pragma once
// The steps that add an account, for one name or for a file of them.

#include "gateway/relay/node_access.hpp"
#include "tools/cli/gateway/gateway_options.hpp"

namespace signet::cli {

/// Returns the identity that a removed account or a failed attempt has left under this name.
result<std::optional<own_identity>> check_free_account_name(const gateway::gateway_home& files,
                                                            const known_names& owner, const std::string& name);
/// The checked settings of a new account, which has no identity yet.
result<gateway::account_settings> draft_account(const std::string& name, const account_flags& flags,
                                                const known_names& owner, std::string& password);
/// The access with which a new identity is published. With --data, the node admits it first.
result<gateway::node_access> access_for_new(gateway::node_access access, const permalink& who,
                                            const std::string& invitation, const common_flags& common);
/// Publishes the identity, and announces or withdraws its encryption key. It is safe to repeat.
status publish_account(const gateway::node_access& access, const own_identity& who, const std::string& privacy,
                       const common_flags& common);

} // namespace signet::cli
