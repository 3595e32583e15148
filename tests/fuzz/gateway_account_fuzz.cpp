// Account files, and the rules that translate between topics and messages. An input has three parts, separated by
// newlines: a topic, filter or message type; a second one; and the text of an account file.

#include "gateway/accounts/credentials.hpp"
#include "gateway/accounts/topic_rules.hpp"
#include "gateway/relay/received.hpp"
#include "messages/mqtt/topics.hpp"
#include "messages/util/base64.hpp"
#include "tests/fuzz/must.hpp"

namespace {

using namespace signet;
using namespace signet::gateway;

std::string_view take_line(std::string_view& text) {
  const auto line = text.substr(0, text.find('\n'));
  text.remove_prefix(std::min(text.size(), line.size() + 1));
  return line;
}

using levels = std::vector<std::string>;

levels levels_of(std::string_view topic) {
  levels out(1);
  for (const char each : topic)
    if (each == '/')
      out.emplace_back();
    else
      out.back() += each;
  return out;
}

bool levels_match(const levels& filter, const levels& topic) {
  for (std::size_t i = 0; i < filter.size(); ++i) {
    if (filter[i] == "#")
      return true;
    if (i == topic.size() || (filter[i] != "+" && filter[i] != topic[i]))
      return false;
  }
  return filter.size() == topic.size();
}

/// If any topic matches both filters, then so does the one that takes each level from a filter that names it.
bool have_common_topic(const levels& first, const levels& second) {
  const auto is_named = [](const levels& filter, std::size_t i) {
    return i < filter.size() && !mqtt::has_wildcard(filter[i]);
  };
  const auto depth_min = [](const levels& filter) { return filter.size() - (filter.back() == "#" ? 1 : 0); };
  levels topic;
  for (std::size_t i = 0; i < std::max(depth_min(first), depth_min(second)); ++i)
    topic.push_back(is_named(first, i) ? first[i] : is_named(second, i) ? second[i] : "any");
  return levels_match(first, topic) && levels_match(second, topic);
}

void check_matching(std::string_view filter, std::string_view other) {
  if (!mqtt::is_topic_filter(filter) || !mqtt::is_topic_filter(other))
    return;
  must(mqtt::overlap(filter, other) == have_common_topic(levels_of(filter), levels_of(other)), "overlap");
  if (!mqtt::is_topic_name(other))
    return;
  const bool is_hidden = other.starts_with('$') && mqtt::has_wildcard(filter.substr(0, 1));
  must(mqtt::matches(filter, other) == (!is_hidden && levels_match(levels_of(filter), levels_of(other))), "matches");
}

void check_encodings(std::string_view text) {
  if (const auto id = parse_message_id(text))
    must(parse_message_id(id_text(*id)) == id, "a message id survives its text form");
  if (const auto raw = from_base64(text))
    must(from_base64(to_base64(*raw)) == raw, "decoded base64 survives encoding");
  must(from_base64(to_base64(as_bytes(text))) == to_bytes(as_bytes(text)), "any bytes survive base64");
}

void check_publish(const account_config& account, std::string_view topic) {
  const auto matches = [&](const std::string& filter) { return mqtt::matches(filter, topic); };
  const auto route = route_publish(account, topic);
  if (topic.starts_with("to/"))
    return must(route && !route->is_ignored && route->recipient == levels_of(topic)[1], "to/ names the recipient");
  if (topic.starts_with("from/") || topic == unreadable_topic)
    return must(!route, "a client cannot publish on the gateway's topics");
  const auto& settings = account.settings;
  const bool may_ignore = std::ranges::any_of(settings.ignore, matches) || matches("$SYS/broker/connection/#");
  must(route.has_value() == (may_ignore || std::ranges::any_of(settings.send, matches, &topic_mapping::filter)),
       "a topic is accepted exactly if a rule matches it");
  if (!route)
    return;
  const auto is_its_mapping = [&](const topic_mapping& each) {
    return matches(each.filter) && each.peer == route->recipient && route->type == topic;
  };
  must(route->is_ignored ? may_ignore : std::ranges::any_of(settings.send, is_its_mapping), "a matching rule decides");
}

void check_delivery(const account_config& account, const permalink& author, std::string_view type,
                    std::string_view subscription) {
  const auto topic = topic_for(account, author, "sender", type);
  must(mqtt::is_topic_name(topic), "every message has a valid topic");
  const auto is_mapped = [&](const account_config::route& each) {
    return each.peer == author && mqtt::matches(each.filter, topic);
  };
  must(mqtt::matches("from/sender/#", topic) ||
           (!topic.starts_with("from/") && std::ranges::any_of(account.receive, is_mapped)),
       "an author reaches only the topics that are mapped to it");
  if (mqtt::is_topic_filter(subscription) && mqtt::matches(subscription, topic))
    must(may_match_inbox(account, subscription), "a subscription that matches a message reads the inbox");
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  auto rest = as_text(bytes_view{data, size});
  const auto first = take_line(rest), second = take_line(rest);
  check_matching(first, second);
  check_encodings(second);
  const auto account = parse_account("device", rest);
  if (!account)
    return 0;
  must(parse_account("device", to_json_text((*account)->settings)).has_value(), "a saved account can be loaded");
  if (mqtt::is_topic_name(second))
    check_publish(**account, second);
  check_delivery(**account, permalink{}, second, first);
  for (const auto& each : (*account)->receive)
    check_delivery(**account, each.peer, second, first);
  return 0;
}
