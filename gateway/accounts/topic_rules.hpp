#pragma once
// How MQTT topics correspond to recipients, senders and message types (docs/clients/gateway.md). There is no I/O here.

#include "gateway/accounts/settings.hpp"

#include <ranges>

namespace signet::gateway {

/// For entries of the inbox that have no readable contents.
inline constexpr std::string_view unreadable_topic = "signet/gateway/unreadable";

struct topic_route {
  bool is_ignored = false;
  std::string recipient{}; ///< a name or a permalink, which the caller must check against the allow list
  std::string type{};      ///< empty: "text" or "data", depending on the payload
  std::string actor{};     ///< KIND/KEY as it is stored; empty: the message is for the recipient itself
};
/// malformed: the topic is neither built in, mapped, ignored nor shared.
result<topic_route> route_publish(const account_config& account, std::string_view topic);

/// configuration: its actor has no kind, or names a level that not every matching topic has.
status check_actor_route(const actor_route& route);

/// Whether no rule can share this topic, or any topic that this filter matches.
bool is_private_topic(std::string_view topic);
/// Whether other accounts may get what this one publishes on the topic.
bool shares_topic(const account_config& account, std::string_view topic);
/// Whether it may get what other accounts publish on the topic.
bool may_read_topic(const account_config& account, std::string_view topic);
/// Whether a publish of another account could reach it through this filter.
bool may_match_shared(const account_config& account, std::string_view filter);
/// An empty level is a level too.
std::vector<std::string_view> split_levels(std::string_view topic);
/// The filter without "$share/NAME/".
std::string_view unshared(std::string_view filter);

/// The topic on which a message of the inbox is delivered. `sender` is the name of `author`.
std::string topic_for(const account_config& account, const permalink& author, std::string_view sender,
                      std::string_view type);
/// Whether the account discards the messages of the inbox on this topic. Only filters that start with from/ count.
bool ignores_incoming(const account_config& account, std::string_view topic);
/// Whether it discards the messages of this author whatever their type is.
bool ignores_author(const account_config& account, const permalink& author, std::string_view sender);
/// Whether any message of the inbox could match this filter.
bool may_match_inbox(const account_config& account, std::string_view filter);

} // namespace signet::gateway
