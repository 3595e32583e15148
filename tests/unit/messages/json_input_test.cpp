#include "messages/util/json_input.hpp"

#include <boost/test/unit_test.hpp>
#include <random>

namespace signet {
namespace {

std::size_t depth_of(const nlohmann::json& value) {
  std::size_t below = 0;
  if (!value.is_structured())
    return below;
  for (const auto& each : value)
    below = std::max(below, depth_of(each));
  return below + 1;
}

/// Its texts are made of the characters that could mislead the check.
nlohmann::json random_json(std::mt19937& random, int levels) {
  std::string text(random() % 5, ' ');
  for (auto& each : text)
    each = "[]{}\"\\"[random() % 6];
  if (levels == 0 || random() % 5 == 0)
    return text;
  auto out = random() % 2 == 0 ? nlohmann::json::array() : nlohmann::json::object();
  for (auto left = random() % 3; left > 0; --left)
    (out.is_array() ? out[out.size()] : out[text + std::to_string(left)]) = random_json(random, levels - 1);
  return out;
}

} // namespace

BOOST_AUTO_TEST_CASE(json_is_parsed_up_to_its_exact_depth_and_size) {
  for (unsigned seed = 1; seed <= 2'000; ++seed) {
    std::mt19937 random{seed};
    const auto value = nlohmann::json::array({random_json(random, 8)});
    const auto text = value.dump();
    BOOST_TEST_REQUIRE((parse_json(text, {text.size(), depth_of(value)}) == value), text);
    BOOST_TEST_REQUIRE(parse_json(text, {text.size(), depth_of(value) - 1}).is_discarded(), text);
    BOOST_TEST_REQUIRE(parse_json(text, {text.size() - 1, depth_of(value)}).is_discarded(), text);
  }
}

BOOST_AUTO_TEST_CASE(json_that_is_malformed_or_deeply_nested_is_discarded) {
  const auto deep = std::string(200'000, '[') + std::string(200'000, ']');
  for (const auto& text : {deep, std::string(300, ']') + deep, std::string{"\"\\"}, std::string{}})
    BOOST_TEST(parse_json(text).is_discarded());
  BOOST_TEST(check_json_limits(deep).error().context == "the JSON is nested more than 256 levels deep");
}

} // namespace signet
