// The indexes of filters and of retained messages find exactly what mqtt::matches accepts.
#include "gateway/topics/filter_tree.hpp"
#include "gateway/topics/topic_values.hpp"
#include "messages/mqtt/topics.hpp"

#include <boost/test/unit_test.hpp>
#include <random>

namespace {

std::string draw_topic(std::mt19937& random, bool is_filter) {
  constexpr std::array levels{"a", "b", "", "$c", "+"};
  std::string out = levels.at(random() % (is_filter ? 5 : 4));
  for (auto more = random() % 8 == 0 ? 9 : random() % 3; more > 0; --more)
    out.append("/").append(more > 2 ? "a" : levels.at(random() % (is_filter ? 5 : 4)));
  if (is_filter && random() % 4 == 0)
    return random() % 8 == 0 ? "#" : out + "/#";
  return out.empty() ? "/" : out;
}

} // namespace

BOOST_AUTO_TEST_SUITE(topic_matching)

BOOST_AUTO_TEST_CASE(the_tree_visits_each_matching_filter_once) {
  std::mt19937 random{93};
  signet::gateway::filter_tree<std::set<std::string>> tree;
  std::set<std::string> filters;
  for (int step = 0; step < 3'000; ++step) {
    const auto filter = draw_topic(random, true), topic = draw_topic(random, false);
    BOOST_REQUIRE_EQUAL(tree.find(filter) != nullptr, filters.contains(filter));
    if (filters.erase(filter) > 0)
      tree.erase(filter, filter);
    else
      tree.find_or_add(filter).insert(*filters.insert(filter).first);
    std::multiset<std::string> found;
    tree.for_each_match(topic, [&](const auto& each) { found.insert(*each.begin()); });
    const auto matches = [&](const std::string& each) { return signet::mqtt::matches(each, topic); };
    BOOST_REQUIRE_MESSAGE(std::ranges::equal(found, filters | std::views::filter(matches)), topic);
  }
}

BOOST_AUTO_TEST_CASE(a_search_finds_the_matching_topics_in_order) {
  std::mt19937 random{93};
  signet::gateway::topic_values values;
  std::set<std::string> topics;
  for (int step = 0; step < 3'000; ++step) {
    const auto message = std::make_shared<signet::gateway::local_message>();
    const auto& topic = message->packet.topic = draw_topic(random, false);
    message->packet.payload.resize(random() % 2);
    BOOST_REQUIRE_EQUAL(values.put(message) != nullptr, topics.erase(topic) > 0);
    if (!message->packet.payload.empty())
      topics.insert(topic);
    const auto filter = draw_topic(random, true);
    const auto matches = [&](const std::string& each) { return signet::mqtt::matches(filter, each); };
    const auto topic_of = [](const auto& each) { return each->packet.topic; };
    BOOST_REQUIRE_MESSAGE(std::ranges::equal(values.find(filter), topics | std::views::filter(matches), {}, topic_of),
                          filter);
  }
}

BOOST_AUTO_TEST_SUITE_END()
