#include "tools/cli/gateway/gateway_registration.hpp"

#include "clients/cpp/encryption_keys.hpp"
#include "clients/cpp/publishing.hpp"
#include "gateway/accounts/credentials.hpp"
#include "messages/admin/roster.hpp"
#include "tools/cli/ask_node.hpp"
#include "tools/cli/node_list.hpp"

namespace signet::cli {

using gateway::account_config_ptr;
using gateway::account_settings;
using gateway::gateway_home;

result<std::optional<own_identity>> check_free_account_name(const gateway_home& files, const known_names& owner,
                                                            const std::string& name) {
  if (const auto known = files.load(name); known)
    return fail(ec::already_exists, "the account " + name + " exists; change it with signet gateway set " + name +
                                        ", or get a new password with: signet gateway password " + name);
  else if (known.error().code != ec::not_found)
    return std::unexpected(known.error());
  const auto left = files.identities(name).load(name);
  if (!left && left.error().code != ec::not_found)
    return std::unexpected(left.error());
  if (std::ranges::count(owner.identities, name) > 0)
    return fail(ec::already_exists, name + " is an identity in " + owner.where.directory().string() +
                                        ", and an account needs an identity of its own; choose another name");
  if (const auto other = owner.permalinks.find(name);
      other != owner.permalinks.end() && (!left || left->who() != other->second))
    return fail(ec::already_exists,
                name + " is an alias of " + other->second.hex() + " in " + owner.where.directory().string() +
                    "; choose another name or, if that account was erased or a restore has lost it, "
                    "run: "
                    "signet id alias " +
                    name + " --remove");
  return left ? std::optional{*left} : std::nullopt;
}

result<account_settings> draft_account(const std::string& name, const account_flags& flags, const known_names& owner,
                                       std::string& password) {
  if (!gateway::is_account_name(name) || permalink::parse(name))
    return fail(ec::configuration, "\"" + name +
                                       "\" cannot name an account; use 1 to 64 of A-Z a-z 0-9 - _ . "
                                       "that do not start with - or . and are not a permalink");
  auto settings = gateway::make_account_settings();
  settings.permalink = permalink{}.hex();
  password = gateway::set_new_password(settings);
  return apply_account_flags(flags, owner, settings)
      .and_then([&](const account_settings& changed) { return gateway::check_account(name, changed); })
      .transform([](const account_config_ptr& account) { return account->settings; });
}

status publish_account(const gateway::node_access& access, const own_identity& who, const std::string& privacy,
                       const common_flags& common) {
  const home where{access.home.identities(who.name)};
  auto at_nodes = common;
  at_nodes.node = access.urls.front();
  at_nodes.fallback_nodes = {access.urls.begin() + 1, access.urls.end()};
  const auto node = connect_to_any(where, who, access.options, at_nodes);
  if (!node)
    return std::unexpected(node.error());
  const auto done = publish_missing(**node, who)
                        .and_then([&](const client::identity_answer&) {
                          return note_how_it_reads(who, privacy == "off" ? reads_with::no_key : reads_with::signet);
                        })
                        .and_then([&] { return announce_encryption_key(where, who, **node); })
                        .transform_error([](error problem) {
                          problem.context += "; the account is not saved, so run this command again";
                          return problem;
                        });
  (*node)->leave();
  return done;
}

result<gateway::node_access> access_for_new(gateway::node_access access, const permalink& who,
                                            const std::string& invitation, const common_flags& common) {
  if (!common.gateway_data.empty())
    return ask_node(common.gateway_data, admin::roster::add, {.who = who.hex()}).transform([&](const auto&) {
      return access;
    });
  access.options.invitation = invitation;
  access.options.advice.uninvited =
      "ask its operator for an invitation, and give it to signet gateway add with --invitation WORD; "
      "if the cluster is closed, its operator must run signet member add " +
      who.hex() + " first";
  return access;
}

} // namespace signet::cli
