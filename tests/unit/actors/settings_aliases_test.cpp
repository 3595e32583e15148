#include "storage/setup/settings.hpp"

#include <algorithm>
#include <boost/test/unit_test.hpp>

using namespace signet;

namespace {
std::string alias_error(const std::string& text, const std::map<std::string, std::string>& environment = {}) {
  const auto parsed = parse_settings(text, "x.conf", "n", environment);
  BOOST_REQUIRE(!parsed);
  return parsed.error().context;
}

bool mentions(const std::string& text, const std::string& part) { return text.find(part) != std::string::npos; }

void check_alias_sets(const std::string& released, const result<node_settings>& parsed, const std::string& source) {
  BOOST_REQUIRE(parsed.has_value());
  const auto all = list_settings(*parsed);
  const auto found = std::ranges::find(all, released, &setting::path);
  BOOST_REQUIRE(found != all.end());
  BOOST_TEST(found->value == "77");
  BOOST_TEST(found->source == source);
}
} // namespace

BOOST_AUTO_TEST_CASE(both_names_of_a_key_set_the_same_value) {
  int aliases = 0;
  for (const auto& key : settings_keys()) {
    if (key.path == key.released_path)
      continue;
    ++aliases;
    for (const auto& name : {key.path, key.released_path}) {
      check_alias_sets(key.released_path, parse_settings(name + " = 77", "x.conf", "n", {}), "line 1");
      check_alias_sets(key.released_path, parse_settings("", "x.conf", "n", {{variable_of(name), "77"}}),
                       variable_of(name));
    }
  }
  BOOST_TEST(aliases == 5);
}

BOOST_AUTO_TEST_CASE(both_names_of_a_key_together_are_refused) {
  BOOST_TEST(mentions(alias_error("[storage]\nscrub_interval_s = 1\nlook_through_every_s = 1\n"),
                      "storage.scrub_interval_s and storage.look_through_every_s are two names"));
  BOOST_TEST(mentions(
      alias_error("", {{"SIGNET_STORAGE_SCRUB_INTERVAL_S", "1"}, {"SIGNET_STORAGE_LOOK_THROUGH_EVERY_S", "1"}}),
      "remove SIGNET_STORAGE_LOOK_THROUGH_EVERY_S"));
}

BOOST_AUTO_TEST_CASE(either_name_overrides_the_other_from_a_higher_precedence) {
  const std::string released = "storage.look_through_every_s", variable = variable_of(released);
  check_alias_sets(released, parse_settings("storage.scrub_interval_s = 1", "x.conf", "n", {{variable, "77"}}),
                   variable);
  check_alias_sets(released,
                   parse_settings(released + " = 1\n[nodes.n.storage]\nscrub_interval_s = 77", "x.conf", "n", {}),
                   "line 3");
}

BOOST_AUTO_TEST_CASE(an_error_names_the_key_as_it_was_written) {
  for (const std::string name : {"storage.scrub_interval_s", "storage.look_through_every_s"}) {
    BOOST_TEST(mentions(alias_error(name + " = -1"), name + " is -1"));
    BOOST_TEST(mentions(alias_error("", {{variable_of(name), "soon"}}), name + " must be a whole number"));
  }
  BOOST_TEST(mentions(alias_error("storage.scrub_intervall_s = 1"), "did you mean storage.scrub_interval_s?"));
}
