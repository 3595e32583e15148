#include "gateway/accounts/settings.hpp"

#include "gateway/accounts/credentials.hpp"
#include "gateway/accounts/topic_rules.hpp"
#include "gateway/accounts/webhook_target.hpp"
#include "messages/mqtt/topics.hpp"
#include "messages/util/json_input.hpp"

namespace signet::gateway {
namespace {

result<permalink> find_peer(const account_config& in, const std::string& peer) {
  if (const auto named = in.names.find(peer); named != in.names.end())
    return named->second;
  if (const auto who = permalink::parse(peer))
    return *who;
  return fail(ec::configuration, "\"" + peer + "\" is neither a permalink nor a name of this account");
}

status check_filter(const std::string& filter) {
  if (mqtt::is_topic_filter(filter) && !mqtt::is_shared(filter))
    return {};
  return fail(ec::configuration, "\"" + filter +
                                     "\" is not an MQTT topic filter; + must be a whole level, and # the whole last "
                                     "level, as in tele/+/SENSOR or tele/#");
}

status add_routes(const account_config& of, const std::vector<topic_mapping>& mappings,
                  std::vector<account_config::route>& into) {
  for (const auto& each : mappings) {
    const auto peer = check_filter(each.filter).and_then([&] { return find_peer(of, each.peer); });
    if (!peer)
      return std::unexpected(peer.error());
    if (each.filter.starts_with("to/") || each.filter.starts_with("from/"))
      return fail(ec::configuration, "\"" + each.filter + "\" cannot be mapped, because to/ and from/ are built in");
    into.push_back({each.filter, *peer});
  }
  return {};
}

std::string with_account_name(std::string text, const std::string& name) {
  constexpr std::string_view placeholder = "{name}";
  for (auto at = text.find(placeholder); at != std::string::npos; at = text.find(placeholder, at))
    text.replace(at, placeholder.size(), name);
  return text;
}

result<std::string> read_topic_rule(const account_config& of, const std::string& rule) {
  auto filter = with_account_name(rule, of.name);
  if (filter.contains(", ") || filter.contains("; "))
    return fail(ec::configuration,
                "\"" + rule + "\" looks like a list; repeat the option, or use one line of the cell for each filter");
  if (std::ranges::contains(split_levels(filter), "*"))
    return fail(ec::configuration,
                "* is no wildcard in \"" + rule + "\"; use + for one level, or # for all that follow");
  if (filter.contains('{') || rule.contains("${") || filter.contains("%u") || filter.contains("%c"))
    return fail(ec::configuration, "\"" + rule + "\" has an unknown placeholder; use {name} for the account's name");
  if (is_private_topic(filter))
    return fail(ec::configuration, "\"" + rule + "\" cannot be used; the topics under to/, from/, signet/gateway/ " +
                                       "and $ belong to each account alone");
  return check_filter(filter).transform([&] { return std::move(filter); });
}

status add_topic_rules(const account_config& of, const std::vector<std::string>& rules,
                       std::vector<std::string>& into) {
  for (const auto& each : rules) {
    auto filter = read_topic_rule(of, each);
    if (!filter)
      return std::unexpected(filter.error());
    into.push_back(std::move(*filter));
  }
  return {};
}

status check_allowed(const account_config& of, const std::string& peer) {
  return find_peer(of, peer).and_then([&](const permalink& who) -> status {
    if (of.allows_anybody || std::ranges::contains(of.allowed, who))
      return {};
    return fail(ec::configuration,
                "a topic is mapped to " + peer + ", who is not in the allow list; add --allow " + peer);
  });
}

status add_bots(account_config& to) {
  for (const auto& each : to.settings.routes) {
    const auto added = read_topic_rule(to, each.filter).and_then([&](std::string filter) {
      to.routes.push_back({std::move(filter), each.peer, with_account_name(each.actor, to.name), each.type});
      return check_actor_route(to.routes.back()).and_then([&] { return check_allowed(to, each.peer); });
    });
    if (!added)
      return added;
  }
  for (const auto& each : to.settings.publishers) {
    const auto bot = find_peer(to, each);
    if (!bot)
      return std::unexpected(bot.error());
    to.publishers.push_back(*bot);
  }
  return {};
}

status add_peers(account_config& to) {
  for (const auto& [name, hex] : to.settings.names) {
    const auto who = permalink::parse(hex);
    if (!who || !is_account_name(name))
      return fail(ec::configuration, "\"names\" must map names to permalinks");
    to.names.emplace(name, *who);
  }
  for (const auto& each : to.settings.allow) {
    to.allows_anybody = to.allows_anybody || each == anybody;
    if (each == anybody)
      continue;
    const auto peer = find_peer(to, each);
    if (!peer)
      return std::unexpected(peer.error());
    to.allowed.push_back(*peer);
  }
  return {};
}

status check_options(const account_config& of) {
  const auto& settings = of.settings;
  for (const auto& each : settings.send)
    if (auto checked = check_allowed(of, each.peer); !checked)
      return checked;
  for (const auto& each : settings.ignore)
    if (auto checked = check_filter(each); !checked)
      return checked;
  if (settings.privacy != "preferred" && settings.privacy != "required" && settings.privacy != "off")
    return fail(ec::configuration, "\"privacy\" must be preferred, required or off");
  if (settings.webhook_url.empty())
    return {};
  if (!webhook_signing_key(settings))
    return fail(ec::configuration, "\"webhook_secret\" must be whsec_ followed by base64");
  return webhook_grants(settings).transform([](const http_grants&) {});
}

} // namespace

bool is_account_name(std::string_view name) {
  const auto is_allowed = [](unsigned char c) { return std::isalnum(c) != 0 || c == '-' || c == '_' || c == '.'; };
  return !name.empty() && name.size() <= 64 && name.front() != '.' && name.front() != '-' &&
         std::ranges::all_of(name, is_allowed);
}

result<account_config_ptr> check_account(const std::string& name, account_settings settings) {
  const auto own_id = account_id::parse(settings.id);
  const auto secret = digest::parse(settings.secret), password_hash = digest::parse(settings.password_hash);
  if (!own_id || !secret || !password_hash || !permalink::parse(settings.permalink))
    return fail(ec::configuration, "\"id\", \"permalink\", \"secret\" or \"password_hash\" is missing or damaged");
  auto out = std::make_shared<account_config>();
  out->name = name;
  out->settings = std::move(settings);
  out->id = *own_id;
  out->secret = *secret;
  out->password_hash = *password_hash;
  out->old_password_hash = out->settings.old_password_hash.and_then([](const auto& hex) { return digest::parse(hex); });
  return add_peers(*out)
      .and_then([&] { return add_topic_rules(*out, out->settings.publish, out->publish); })
      .and_then([&] { return add_topic_rules(*out, out->settings.subscribe, out->subscribe); })
      .and_then([&] { return add_bots(*out); })
      .and_then([&] { return add_routes(*out, out->settings.send, out->send); })
      .and_then([&] { return add_routes(*out, out->settings.receive, out->receive); })
      .and_then([&] { return check_options(*out); })
      .transform([&] { return account_config_ptr{out}; });
}

result<account_config_ptr> parse_account(const std::string& name, std::string_view text) {
  const auto parsed = parse_json(text);
  if (!parsed.is_object())
    return fail(ec::configuration, "the file is not a valid JSON object; look for a missing or extra comma or quote");
  nlohmann::json known;
  const omitted_if_empty<std::string> present{{std::string{}}};
  write_json(known, account_settings{.hooks = {{hook_settings{}}},
                                     .callbacks = false,
                                     .publish = present,
                                     .subscribe = present,
                                     .routes = {{actor_route{}}},
                                     .publishers = present,
                                     .old_password_hash = "",
                                     .revoked = present,
                                     .revoked_before_s = 0});
  if (parsed.value("format", known["format"]) != known["format"])
    return fail(ec::wrong_format, "the account " + name + " was written by a newer release; use that release");
  for (const auto& [key, setting] : parsed.items())
    if (!known.contains(key))
      return fail(ec::configuration, "there is no setting \"" + key + "\"");
  return read_json_strictly<account_settings>(parsed).and_then(
      [&](account_settings settings) { return check_account(name, std::move(settings)); });
}

} // namespace signet::gateway
