#include "messages/entries/entry_kinds.hpp"
#include "messages/schema/log_entry.capnp.h"

#include <boost/test/unit_test.hpp>
#include <capnp/schema.h>

#include <cctype>
#include <span>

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
  constexpr std::size_t kinds_up_to_level[] = {18, 25, 29, 31};
  constexpr std::size_t released_level = std::size(kinds_up_to_level);
  std::size_t number = 0;
  for (std::size_t level = 1; level <= released_level; ++level)
    for (; number < kinds_up_to_level[level - 1]; ++number) {
      const auto kind = properties_of(static_cast<entry_kind>(number));
      BOOST_TEST(kind.level == level, kind.name << " was released at feature level " << level
                                                << ". Restore that level, and add a new kind for the new behaviour");
    }
  for (const auto& kind : std::span{known_entry_kinds}.subspan(number)) {
    BOOST_TEST(kind.level > released_level, "feature level " << released_level << " is frozen. Give " << kind.name
                                                             << " the next level (docs/extending.md, Frozen formats)");
    BOOST_TEST(kind.level <= level_newest, "raise level_newest to the level of " << kind.name);
  }
}

BOOST_AUTO_TEST_SUITE_END()
