#include "tools/cli/gateway/gateway_options.hpp"

#include "gateway/accounts/credentials.hpp"
#include "gateway/accounts/presets.hpp"

namespace signet::cli {
namespace {

using gateway::account_settings;
using gateway::topic_mapping;

const std::map<std::string, void (*)(account_settings&)>& clearable_settings() {
  static const std::map<std::string, void (*)(account_settings&)> all{
      {"allow", [](account_settings& of) { of.allow.clear(); }},
      {"send", [](account_settings& of) { of.send.clear(); }},
      {"receive", [](account_settings& of) { of.receive.clear(); }},
      {"ignore", [](account_settings& of) { of.ignore.clear(); }},
      {"publish", [](account_settings& of) { of.publish.clear(); }},
      {"subscribe", [](account_settings& of) { of.subscribe.clear(); }},
      {"route", [](account_settings& of) { of.routes.clear(); }},
      {"publisher", [](account_settings& of) { of.publishers.clear(); }},
      {"old-password", [](account_settings& of) { of.old_password_hash.reset(); }},
      {"revoke",
       [](account_settings& of) {
         of.revoked.clear();
         of.revoked_before_s.reset();
       }},
      {"at-most-once", [](account_settings& of) { of.at_most_once = false; }},
      {"callbacks", [](account_settings& of) { of.callbacks.reset(); }},
      {"max-delivery", [](account_settings& of) { of.max_delivery_bytes = 0; }},
      {"webhook",
       [](account_settings& of) {
         of.webhook_url.clear();
         of.webhook_secret.clear();
         of.webhook_addresses.clear();
       }},
  };
  return all;
}

void add_missing_values(const std::vector<std::string>& values, std::vector<std::string>& to) {
  for (const auto& each : values)
    if (std::ranges::count(to, each) == 0)
      to.push_back(each);
}

/// A name that the home does not know, as after a restore, keeps the meaning that the account has for it.
status pin_peer_name(const std::string& peer, const known_names& owner, account_settings& in) {
  if (permalink::parse(peer))
    return {};
  const auto who = owner.resolve(peer);
  if (!who)
    return in.names.contains(peer) ? status{} : std::unexpected(who.error());
  if (!gateway::is_account_name(peer))
    return fail(ec::configuration,
                "the name \"" + peer + "\" cannot be used by an account; use the permalink " + who->hex());
  in.names[peer] = who->hex();
  return {};
}

void drop_unused_names(account_settings& of) {
  std::erase_if(of.names, [&](const auto& each) {
    return std::ranges::count(of.allow, each.first) == 0 && !std::ranges::contains(of.publishers, each.first) &&
           !std::ranges::contains(of.routes, each.first, &gateway::actor_route::peer) &&
           std::ranges::count(of.send, each.first, &topic_mapping::peer) == 0 &&
           std::ranges::count(of.receive, each.first, &topic_mapping::peer) == 0;
  });
}

/// A filter may contain "=", but a name may not.
result<topic_mapping> parse_send_mapping(const std::string& text) {
  const auto at = text.rfind('=');
  if (at == std::string::npos || at == 0 || at + 1 == text.size())
    return fail(ec::configuration, "--send takes FILTER=RECIPIENT, such as 'tele/#=bob', not \"" + text + "\"");
  return topic_mapping{.filter = text.substr(0, at), .peer = text.substr(at + 1)};
}

result<topic_mapping> parse_receive_mapping(const std::string& text) {
  const auto at = text.find('=');
  if (at == std::string::npos || at == 0 || at + 1 == text.size())
    return fail(ec::configuration, "--receive takes SENDER=FILTER, such as 'bob=cmnd/#', not \"" + text + "\"");
  return topic_mapping{.filter = text.substr(at + 1), .peer = text.substr(0, at)};
}

status add_send_mapping(const topic_mapping& mapping, account_settings& to) {
  const auto known = std::ranges::find(to.send, mapping.filter, &topic_mapping::filter);
  if (known == to.send.end())
    to.send.push_back(mapping);
  else if (known->peer != mapping.peer)
    return fail(ec::configuration, "\"" + mapping.filter + "\" is already mapped to " + known->peer +
                                       ", and a topic has one recipient; to replace the mappings of an account, run "
                                       "signet gateway set with --clear send");
  return {};
}

void add_receive_mapping(const topic_mapping& mapping, account_settings& to) {
  const auto is_same = [&](const topic_mapping& each) {
    return each.filter == mapping.filter && each.peer == mapping.peer;
  };
  if (std::ranges::none_of(to.receive, is_same))
    to.receive.push_back(mapping);
}

result<gateway::actor_route> parse_actor_route(const std::string& text) {
  const auto equals = text.rfind('='), slash = text.find('/', equals), colon = text.find(':', slash);
  if (equals == 0 || slash == std::string::npos || colon + 1 == text.size())
    return fail(ec::configuration, "--route takes FILTER=BOT/KIND/KEY:TYPE, such as "
                                   "'plant/+/temp=monitor/sensor/{2}:Reading', not \"" +
                                       text + "\"");
  return gateway::actor_route{.filter = text.substr(0, equals),
                              .peer = text.substr(equals + 1, slash - equals - 1),
                              .actor = text.substr(slash + 1, colon - slash - 1),
                              .type = colon == std::string::npos ? "text" : text.substr(colon + 1)};
}

status add_actor_route(const gateway::actor_route& route, account_settings& to) {
  const auto known = std::ranges::find(to.routes, route.filter, &gateway::actor_route::filter);
  if (known == to.routes.end())
    to.routes.push_back(route);
  else if (*known != route)
    return fail(ec::configuration, "\"" + route.filter +
                                       "\" already has a route, and a topic has one recipient; to "
                                       "replace the routes of an account, run signet gateway set with --clear route");
  return {};
}

status apply_bot_flags(const account_flags& flags, const known_names& owner, account_settings& to) {
  for (const auto& each : flags.routes) {
    const auto added = parse_actor_route(each).and_then([&](const gateway::actor_route& route) {
      return pin_peer_name(route.peer, owner, to).and_then([&] { return add_actor_route(route, to); });
    });
    if (!added)
      return added;
  }
  for (const auto& each : flags.publishers)
    if (auto pinned = pin_peer_name(each, owner, to); !pinned)
      return pinned;
  add_missing_values(flags.publishers, to.publishers);
  return {};
}

status revoke_certificates(const std::vector<std::string>& serials, account_settings& of) {
  for (const auto& each : serials) {
    const auto serial = gateway::parse_serial_number(each);
    const bool may_be_decimal = each.size() > 1 && each.find_first_not_of("0123456789") == std::string::npos;
    if (!serial || may_be_decimal)
      return fail(ec::configuration, "--revoke takes a serial number in hexadecimal, such as 0x1000; signet gateway "
                                     "devices and openssl x509 -noout -serial -in FILE print it in a form that works");
    add_missing_values({*serial}, of.revoked);
  }
  return {};
}

status apply_peer_flags(const account_flags& flags, const known_names& owner, account_settings& to) {
  for (const auto& each : flags.allow)
    if (auto pinned = each == gateway::anybody ? status{} : pin_peer_name(each, owner, to); !pinned)
      return pinned;
  add_missing_values(flags.allow, to.allow);
  for (const auto& each : flags.send) {
    const auto added = parse_send_mapping(each).and_then([&](const topic_mapping& mapping) {
      return pin_peer_name(mapping.peer, owner, to).and_then([&] { return add_send_mapping(mapping, to); });
    });
    if (!added)
      return added;
  }
  for (const auto& each : flags.receive) {
    const auto added = parse_receive_mapping(each).and_then([&](const topic_mapping& mapping) {
      return pin_peer_name(mapping.peer, owner, to).transform([&] { add_receive_mapping(mapping, to); });
    });
    if (!added)
      return added;
  }
  drop_unused_names(to);
  return {};
}

status apply_webhook_flags(const account_flags& flags, account_settings& to) {
  if (!flags.webhook.empty())
    to.webhook_url = flags.webhook;
  if (to.webhook_url.empty() && !flags.webhook_addresses.empty())
    return fail(ec::configuration, "--webhook-address needs a webhook; add --webhook URL");
  add_missing_values(flags.webhook_addresses, to.webhook_addresses);
  if (!to.webhook_url.empty() && to.webhook_secret.empty())
    gateway::set_new_webhook_secret(to);
  return {};
}

/// It takes one value each time, so that it does not consume the NAME that follows it.
CLI::Option* add_repeatable_option(CLI::App& command, const std::string& name, std::vector<std::string>& into,
                                   const std::string& placeholder, const std::string& means) {
  return command.add_option(name, into, means + "; may be repeated")
      ->allow_extra_args(false)
      ->check(not_empty())
      ->option_text(placeholder);
}

} // namespace

result<permalink> known_names::resolve(const std::string& name) const {
  const auto found = permalinks.find(name);
  if (found != permalinks.end())
    return found->second;
  return where.resolve(name).transform_error([](error why) {
    why.context += why.code == ec::unknown_identity ? ". If it is a bot, deploy it first" : "";
    return why;
  });
}

void add_account_options(CLI::App& command, account_flags& into) {
  add_repeatable_option(command, "--allow", into.allow, "WHO",
                        "Identity name, alias or permalink that the account may send to, or '*' for everybody");
  add_repeatable_option(command, "--send", into.send, "FILTER=WHO",
                        "Send what is published on the topics that match FILTER to this recipient");
  add_repeatable_option(command, "--receive", into.receive, "WHO=FILTER",
                        "Deliver the messages of this sender on the topics that match FILTER");
  add_repeatable_option(command, "--ignore", into.ignore, "FILTER",
                        "Acknowledge and count what is published on these topics, but do not send it. A from/ filter "
                        "discards received messages");
  add_repeatable_option(command, "--publish", into.publish, "FILTER",
                        "Share what is published on these topics with other accounts; {name} is the account's name");
  add_repeatable_option(command, "--subscribe", into.subscribe, "FILTER",
                        "Let the account get what other accounts share on these topics; {name} is its name");
  add_repeatable_option(
      command, "--route", into.routes, "FILTER=ACTOR",
      "Send what is published on these topics to BOT/KIND/KEY:TYPE; {2} in KEY is the topic's second level");
  add_repeatable_option(command, "--publisher", into.publishers, "BOT",
                        "Let this bot publish as the account, with c.publish");
  command.add_option("--preset", into.preset, "Settings for common firmware: tasmota, esphome or zigbee2mqtt")
      ->check(CLI::IsMember(gateway::preset_names()))
      ->option_text("FIRMWARE");
  // Not add_privacy(): SIGNET_PRIVACY is the owner's choice for their own messages, and must not change an account.
  command
      .add_option("--privacy", into.privacy,
                  "Encryption of the account's messages: preferred (as for a new account), required or off")
      ->check(CLI::IsMember({"required", "preferred", "off"}))
      ->option_text("HOW");
  command.add_flag("--at-most-once", into.at_most_once, "It has no effect, because QoS 0 is always at most once");
  command.add_flag("--callbacks", into.callbacks,
                   "Serve the callback URLs of the allowed bots under /callbacks/NAME/BOT");
  command
      .add_option_function<std::uint32_t>(
          "--max-delivery", [&into](std::uint32_t bytes) { into.max_delivery_bytes = bytes; },
          "Size of the largest MQTT packet that the account's clients can receive; 0 sets no limit")
      ->option_text("BYTES");
  command
      .add_option("--webhook", into.webhook,
                  "POST each message of the inbox to this URL; the signing secret is printed when it is created")
      ->check(not_empty())
      ->option_text("URL");
  add_repeatable_option(command, "--webhook-address", into.webhook_addresses, "IP",
                        "Private address to which the host name of the webhook may resolve");
}

void add_change_options(CLI::App& command, account_flags& into) {
  add_repeatable_option(
      command, "--revoke", into.revoked, "SERIAL",
      "Refuse the client certificate with this serial number, such as 0x1000, and close its connections");
  add_repeatable_option(command, "--clear", into.clear, "SETTING",
                        "First reset allow, send, receive, ignore, publish, subscribe, route, publisher, webhook, "
                        "callbacks, max-delivery, old-password or revoke")
      ->check(CLI::IsMember(clearable_settings()));
}

result<account_settings> apply_account_flags(const account_flags& flags, const known_names& owner,
                                             account_settings to) {
  for (const auto& each : flags.clear)
    clearable_settings().at(each)(to);
  if (!flags.preset.empty())
    gateway::apply_preset(flags.preset, to);
  add_missing_values(flags.ignore, to.ignore);
  add_missing_values(flags.publish, to.publish);
  add_missing_values(flags.subscribe, to.subscribe);
  if (!flags.privacy.empty())
    to.privacy = flags.privacy;
  to.at_most_once = (to.at_most_once && !flags.declines_at_most_once) || flags.at_most_once;
  if (flags.callbacks)
    to.callbacks = true;
  to.max_delivery_bytes = flags.max_delivery_bytes.value_or(to.max_delivery_bytes);
  return apply_bot_flags(flags, owner, to)
      .and_then([&] { return apply_peer_flags(flags, owner, to); })
      .and_then([&] { return revoke_certificates(flags.revoked, to); })
      .and_then([&] { return apply_webhook_flags(flags, to); })
      .transform([&] { return to; });
}

} // namespace signet::cli
