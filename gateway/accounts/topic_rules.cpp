#include "gateway/accounts/topic_rules.hpp"

#include "gateway/accounts/presets.hpp"
#include "messages/entries/actor_request.hpp"
#include "messages/mqtt/topics.hpp"
#include "messages/util/actor_keys.hpp"

#include <charconv>

namespace signet::gateway {
namespace {

constexpr std::string_view outgoing_prefix = "to/", incoming_prefix = "from/";

bool is_gateway_topic(std::string_view topic) {
  return topic.starts_with(incoming_prefix) || topic == unreadable_topic;
}
bool is_plain_type(std::string_view type) { return type == "text" || type == "data" || type.empty(); }

/// Of two filters that match one topic, the more specific one has the greater rank. Levels are compared from the left.
std::string rank_of(std::string_view filter) {
  std::string out;
  for (std::size_t at = 0; at <= filter.size();) {
    const auto level = filter.substr(at, filter.find('/', at) - at);
    out += level == "#" ? '0' : level == "+" ? '2' : '3';
    at += level.size() + 1;
  }
  return out + '1';
}

/// The author of a message chooses its type, which must neither add wildcards nor make the topic invalid.
std::string escape_type(std::string_view type) {
  const bool is_text = mqtt::is_text(type);
  std::string out;
  for (const char each : type) {
    const auto octet = static_cast<std::uint8_t>(each);
    if (each == '+' || each == '#' || each == '%' || (!is_text && (octet < 0x20 || octet >= 0x7F)))
      out.append("%").append(to_hex({&octet, 1}));
    else
      out += each;
  }
  return out;
}

bool is_granted_topic(const std::vector<std::string>& rules, std::string_view topic) {
  return std::ranges::any_of(rules, [&](const std::string& each) { return mqtt::matches(each, topic); }) &&
         !is_private_topic(topic);
}

/// Replaces each {N} with that level, as a text. Nothing: a placeholder is malformed, or there is no such level.
std::optional<std::string> fill_in_levels(std::string_view actor, std::span<const std::string_view> levels) {
  std::string out;
  for (auto at = actor.find('{'); at != std::string_view::npos; at = actor.find('{')) {
    std::size_t number = 0;
    const std::string_view rest{std::from_chars(actor.begin() + at + 1, actor.end(), number).ptr, actor.end()};
    if (!rest.starts_with('}') || number == 0 || number > levels.size())
      return std::nullopt;
    out.append(encoded_key(actor.substr(0, at))).append(levels[number - 1]);
    actor = rest.substr(1);
  }
  return out + encoded_key(actor);
}

} // namespace

status check_actor_route(const actor_route& route) {
  auto levels = split_levels(route.filter);
  std::erase(levels, "#");
  const auto slash = route.actor.find('/');
  const auto actor = fill_in_levels(route.actor, levels);
  if (actor && slash != std::string::npos && route.actor.find('{') > slash)
    return check_actor_request({{*actor, route.type}});
  return fail(ec::configuration, "\"" + route.actor + "\" must be KIND/KEY, and its key can hold {name} and {1} to {" +
                                     std::to_string(levels.size()) + "} for the levels of " + route.filter);
}

bool is_private_topic(std::string_view topic) {
  return topic.starts_with('$') || topic.starts_with(outgoing_prefix) || topic.starts_with(incoming_prefix) ||
         topic.starts_with("signet/gateway/");
}

bool shares_topic(const account_config& account, std::string_view topic) {
  return is_granted_topic(account.publish, topic);
}

bool may_read_topic(const account_config& account, std::string_view topic) {
  return is_granted_topic(account.subscribe, topic);
}

bool may_match_shared(const account_config& account, std::string_view filter) {
  return std::ranges::any_of(account.subscribe, [&](const std::string& each) { return mqtt::overlap(filter, each); }) &&
         !is_private_topic(filter);
}

std::vector<std::string_view> split_levels(std::string_view topic) {
  std::vector<std::string_view> out;
  for (const auto level : std::views::split(topic, '/'))
    out.emplace_back(level);
  return out;
}

std::string_view unshared(std::string_view filter) {
  constexpr std::string_view prefix = "$share/";
  return filter.starts_with(prefix) ? filter.substr(filter.find('/', prefix.size()) + 1) : filter;
}

result<topic_route> route_publish(const account_config& account, std::string_view topic) {
  if (is_gateway_topic(topic))
    return fail(ec::malformed, "only the gateway publishes on this topic; send messages to to/RECIPIENT");
  if (topic.starts_with(outgoing_prefix)) {
    topic.remove_prefix(outgoing_prefix.size());
    const auto recipient = topic.substr(0, topic.find('/'));
    return topic_route{false, std::string{recipient},
                       std::string{topic.substr(std::min(topic.size(), recipient.size() + 1))}};
  }
  std::optional<topic_route> out;
  std::string best;
  const auto is_better = [&](const std::string& filter) {
    if (!mqtt::matches(filter, topic) || rank_of(filter) <= best)
      return false;
    best = rank_of(filter);
    return true;
  };
  for (const auto& each : account.routes)
    if (is_better(each.filter))
      out = {false, each.peer, each.type, fill_in_levels(each.actor, split_levels(topic)).value()};
  for (const auto& each : account.settings.send)
    if (is_better(each.filter))
      out = {false, each.peer, std::string{topic}};
  for (const auto& each : account.settings.ignore)
    if (!(out && is_fallback_filter(account.settings, each)) && is_better(each))
      out = {true};
  // A mosquitto bridge reports its state here by default, also in its will.
  if (!out && (mqtt::matches("$SYS/broker/connection/#", topic) || shares_topic(account, topic)))
    out = {true};
  if (!out)
    return fail(ec::malformed,
                "no rule of the account covers this topic; publish to to/RECIPIENT, or run signet gateway set " +
                    account.name + " with --publish FILTER, --send FILTER=RECIPIENT or --ignore FILTER");
  return std::move(*out);
}

std::string topic_for(const account_config& account, const permalink& author, std::string_view sender,
                      std::string_view type) {
  const bool is_plain = is_plain_type(type);
  const bool can_be_topic =
      !is_plain && !type.starts_with("signet.") && mqtt::is_topic_name(type) && !is_gateway_topic(type);
  for (const auto& each : account.receive) {
    if (each.peer == author && is_plain && !mqtt::has_wildcard(each.filter))
      return each.filter;
    if (each.peer == author && can_be_topic && mqtt::matches(each.filter, type))
      return std::string{type};
  }
  auto out = std::string{incoming_prefix}.append(sender);
  return is_plain ? out : out + "/" + escape_type(type);
}

bool ignores_incoming(const account_config& account, std::string_view topic) {
  return std::ranges::any_of(account.settings.ignore, [&](const std::string& filter) {
    return filter.starts_with(incoming_prefix) && mqtt::matches(filter, topic);
  });
}

bool ignores_author(const account_config& account, const permalink& author, std::string_view sender) {
  const auto topic = std::string{incoming_prefix}.append(sender);
  const auto covers_all_types = [&](const std::string& filter) {
    return filter.starts_with(incoming_prefix) && filter.ends_with('#') && mqtt::matches(filter, topic);
  };
  return std::ranges::none_of(account.receive, [&](const auto& each) { return each.peer == author; }) &&
         std::ranges::any_of(account.settings.ignore, covers_all_types);
}

bool may_match_inbox(const account_config& account, std::string_view filter) {
  return mqtt::overlap(filter, "from/#") || mqtt::matches(filter, unreadable_topic) ||
         std::ranges::any_of(account.receive, [&](const auto& each) { return mqtt::overlap(filter, each.filter); });
}

} // namespace signet::gateway
