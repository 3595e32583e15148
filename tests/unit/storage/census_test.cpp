// Which changes of the members the copies of files allow.
#include "storage/files/census.hpp"

#include <boost/test/unit_test.hpp>

using namespace signet;
using namespace signet::storage;

namespace {

/// One letter for each node; a capital one is a standby.
raft::configuration members(std::string_view letters) {
  raft::configuration out;
  for (const char each : letters)
    out.push_back({raft::server_id{out.size() + 1}, std::string(1, static_cast<char>(std::tolower(each))),
                   std::isupper(each) != 0 ? raft::member_role::standby : raft::member_role::voter});
  return out;
}

node_set nodes(std::string_view letters) {
  node_set out;
  for (const char each : letters)
    out.emplace(1, each);
  return out;
}

file_census one_file(std::string_view holders, std::string_view silent) {
  file_census out{.silent = nodes(silent)};
  out.by_holders[nodes(holders)].add(file_name{{}, {}, 1});
  return out;
}

} // namespace

BOOST_AUTO_TEST_SUITE(census)

BOOST_AUTO_TEST_CASE(a_change_waits_if_it_leaves_a_file_without_a_majority_and_makes_that_worse) {
  struct example {
    const char *holders, *silent, *before, *after;
    bool waits;
  };
  for (const auto& each : std::initializer_list<example>{
           {"abc", "", "abcD", "abcd", false}, // three of four
           {"ab", "", "abcD", "abcd", true},
           {"abc", "", "abcd", "bcd", false},
           {"ab", "", "abcd", "bcd", true},
           {"bcd", "ae", "abcde", "bcde", false},
           {"", "c", "abc", "ab", true}, // the node that does not answer may have the last copy
           {"", "", "abc", "ab", false}, // the file is lost either way
           {"", "", "abcD", "abcd", false},
           {"d", "", "abcD", "abc", true}, // a standby has the last copy
           {"a", "", "aB", "ab", true}})
    BOOST_TEST(one_file(each.holders, each.silent).objection(members(each.before), members(each.after), "").empty() !=
                   each.waits,
               each.holders << ": " << each.before << " to " << each.after);
}

BOOST_AUTO_TEST_CASE(a_token_accepts_exactly_the_files_that_it_was_given_for) {
  auto found = one_file("a", "");
  const auto before = members("abc"), after = members("bc");
  const auto token = found.endangered(before, after).token();
  BOOST_TEST(found.objection(before, after, "").ends_with(token));
  BOOST_TEST(found.objection(before, after, token).empty());
  found.by_holders[nodes("a")].add(file_name{{}, {}, 2});
  BOOST_TEST(found.objection(before, after, token).starts_with("2 files"));
}

BOOST_AUTO_TEST_SUITE_END()
