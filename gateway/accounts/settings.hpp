#pragma once
// The settings of one account, as stored in its file and in the validated form that the gateway uses.

#include "messages/ids.hpp"
#include "messages/util/json_struct.hpp"

#include <memory>

namespace signet::gateway {

/// Random, so that an account that is removed and added again starts without its earlier state.
using account_id = id<struct account_id_tag, 16>;

/// In an allow list, it stands for every recipient.
inline constexpr std::string_view anybody = "*";

struct topic_mapping {
  std::string filter{}, peer{};
  SIGNET_JSON_FIELDS(filter, peer)
};

/// A URL that takes requests without a password. `bot` is a permalink, and `actor` is KIND/KEY as people type it.
struct hook_settings {
  std::string name{}, secret_hash{}, bot{}, actor{}, type{};
  std::vector<std::string> headers{}; ///< in lower case
  std::optional<bool> get{};          ///< whether it also takes GET
  SIGNET_JSON_FIELDS(name, secret_hash, bot, actor, type, headers, get)
};

/// Sends publishes to actors. `actor` is KIND/KEY as people type it, with {N} for a level of the topic.
struct actor_route {
  std::string filter{}, peer{}, actor{}, type{};
  bool operator==(const actor_route&) const = default;
  SIGNET_JSON_FIELDS(filter, peer, actor, type)
};

/// A peer is a permalink, or a key of `names`.
struct account_settings {
  std::uint32_t format = 1;
  std::string id{}, permalink{};
  std::string secret{}, password_hash{};
  /// What these names meant when the account was configured. A later change of an alias does not redirect its messages.
  std::map<std::string, std::string> names{};
  std::vector<std::string> allow{};
  std::vector<topic_mapping> send{}, receive{};
  std::vector<std::string> ignore{};
  std::string privacy = "preferred";
  bool at_most_once = false;
  std::uint32_t max_delivery_bytes = 0; ///< of an MQTT packet; 0: no limit of its own
  std::string webhook_url{}, webhook_secret{};
  std::vector<std::string> webhook_addresses{};
  omitted_if_empty<hook_settings> hooks{};
  std::optional<bool> callbacks{};
  /// In these three, {name} stands for the name of the account.
  omitted_if_empty<std::string> publish{}, subscribe{};
  omitted_if_empty<actor_route> routes{};
  omitted_if_empty<std::string> publishers{}; ///< the bots that publish through this account
  std::optional<std::string> old_password_hash{};
  omitted_if_empty<std::string> revoked{};        ///< serial numbers of certificates
  std::optional<std::int64_t> revoked_before_s{}; ///< so are those whose validity begins earlier
  SIGNET_JSON_FIELDS(format, id, permalink, secret, password_hash, names, allow, send, receive, ignore, privacy,
                     at_most_once, max_delivery_bytes, webhook_url, webhook_secret, webhook_addresses, hooks, callbacks,
                     publish, subscribe, routes, publishers, old_password_hash, revoked, revoked_before_s)
};

struct account_config {
  struct route {
    std::string filter;
    permalink peer;
  };

  std::string name;
  account_settings settings;
  account_id id;
  digest secret, password_hash;
  std::map<std::string, permalink, std::less<>> names;
  std::vector<permalink> allowed;
  bool allows_anybody = false;
  std::vector<route> send, receive;
  std::vector<std::string> publish, subscribe; ///< these three have the account's name in place of {name}
  std::vector<actor_route> routes;
  std::vector<permalink> publishers;
  std::optional<digest> old_password_hash;
};
using account_config_ptr = std::shared_ptr<const account_config>;

/// configuration: says which setting is wrong.
result<account_config_ptr> check_account(const std::string& name, account_settings settings);
/// The same for the text of an account file.
result<account_config_ptr> parse_account(const std::string& name, std::string_view text);

bool is_account_name(std::string_view name);

} // namespace signet::gateway
