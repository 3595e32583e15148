#include "messages/entries/entry_kinds.hpp"
#include "messages/schema/log_entry.capnp.h"

#include <boost/test/unit_test.hpp>
#include <capnp/schema.h>

#include <cctype>

using namespace signet;

BOOST_AUTO_TEST_SUITE(entry_kinds)

BOOST_AUTO_TEST_CASE(the_table_lists_every_member_of_the_schema_in_its_order) {
  const auto members = capnp::Schema::from<schema::LogEntry>().getUnionFields();
  BOOST_REQUIRE_EQUAL(members.size(), std::size(known_entry_kinds));
  for (const auto member : members) {
    std::string expected;
    for (const char letter : member.getProto().getName()) {
      if (std::isupper(letter) != 0)
        expected += '_';
      expected += static_cast<char>(std::tolower(letter));
    }
    BOOST_TEST(name(static_cast<entry_kind>(member.getProto().getDiscriminantValue())) == expected);
  }
}

BOOST_AUTO_TEST_CASE(the_kinds_of_released_feature_levels_are_frozen) {
  for (std::size_t number = 0; number < std::size(known_entry_kinds); ++number) {
    const std::uint32_t level = known_entry_kinds[number].level;
    BOOST_TEST_CONTEXT(known_entry_kinds[number].name) {
      if (number <= 24)
        BOOST_TEST(level == (number <= 17 ? 1U : 2U));
      else
        BOOST_TEST((level > 2 && level <= level_newest));
    }
  }
}

BOOST_AUTO_TEST_SUITE_END()
