#include "storage/setup/renamed_keys.hpp"
#include "storage/setup/settings.hpp"

#include <boost/test/unit_test.hpp>

using namespace signet;

namespace {

std::string settings_refusal(const std::string& text, const std::map<std::string, std::string>& environment = {}) {
  const auto parsed = parse_settings(text, "x.conf", "n", environment);
  BOOST_REQUIRE(!parsed);
  return parsed.error().context;
}

} // namespace

BOOST_AUTO_TEST_SUITE(former_key_names)

BOOST_AUTO_TEST_CASE(a_former_name_is_refused_with_the_current_one) {
  int renamed = 0;
  for (const auto& key : settings_keys()) {
    const auto former = former_key_name(key.path);
    if (former == key.path)
      continue;
    ++renamed;
    for (const auto* section : {"", "[nodes.n]\n", "[nodes.n]\n[nodes.other]\n"})
      BOOST_TEST(settings_refusal(section + former + " = 7").ends_with("set " + key.path + " instead"));
    BOOST_TEST(
        settings_refusal("", {{variable_of(former), "7"}}).ends_with("set " + variable_of(key.path) + " instead"));
    BOOST_TEST(with_current_key_names(former + " = 7") == key.path + " = 7");
  }
  BOOST_TEST(renamed == 5);
}

BOOST_AUTO_TEST_CASE(a_stored_file_gets_the_current_names_and_no_other_change) {
  const auto config = with_current_key_names("sessions = {parked_s=1, 'parked_max' = 2}\n"
                                             "[storage]\n"
                                             "\theal_every_s = 3 # as parked_s\n"
                                             "[nodes.parked_s]\n"
                                             "zone = \"heal_every_s\"\n"
                                             "storage.\"heal_every_s\" = 4\n");
  BOOST_TEST(config == "sessions = {disconnected_ttl_s=1, 'disconnected_max' = 2}\n"
                       "[storage]\n"
                       "\trepair_min_interval_s = 3 # as parked_s\n"
                       "[nodes.parked_s]\n"
                       "zone = \"heal_every_s\"\n"
                       "storage.\"repair_min_interval_s\" = 4\n");
  BOOST_TEST(parse_settings(config, "x.conf", "parked_s", {}).has_value());
}

BOOST_AUTO_TEST_SUITE_END()
