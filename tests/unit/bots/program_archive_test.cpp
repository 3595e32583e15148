#include "actors/bots/sandbox/program_archive.hpp"

#include <boost/test/unit_test.hpp>

using namespace signet;

BOOST_AUTO_TEST_SUITE(program_archive)

using type = archive_entry::type;

bool is_refused(const archive_entries& entries) { return !read_program_archive(write_program_archive(entries)); }

BOOST_AUTO_TEST_CASE(every_kind_of_entry_is_read_back) {
  const archive_entries entries{{"bot", {type::executable, std::string{"a\0b", 3}}},
                                {"lib", {type::directory}},
                                {"lib-2", {type::link, "lib/empty"}},
                                {"lib/empty", {type::file}},
                                {"lib/root", {type::link, "."}}};
  BOOST_TEST((read_program_archive(write_program_archive(entries)).value() == entries));
}

BOOST_AUTO_TEST_CASE(no_path_or_link_leaves_the_root) {
  for (const auto* path : {"", "/a", "..", "../a", "a/../../b", "a/..", "a//b", "a/", "./a"}) {
    BOOST_TEST(is_refused({{"a", {type::directory}}, {path, {type::file}}}), path);
    BOOST_TEST(is_refused({{"link", {type::link, path}}}), path);
  }
}

BOOST_AUTO_TEST_CASE(nothing_is_created_through_a_link_or_without_its_directory) {
  BOOST_TEST(is_refused({{"a", {type::directory}}, {"b", {type::link, "a"}}, {"b/c", {type::file}}}));
  BOOST_TEST(is_refused({{"a/b", {type::file}}}));
}

BOOST_AUTO_TEST_CASE(damaged_archives_are_refused) {
  const auto whole = write_program_archive({{"name", {type::file, "content"}}});
  for (auto size = program_archive_magic.size() + 1; size < whole.size(); ++size)
    BOOST_TEST(!read_program_archive(bytes_view{whole}.first(size)), size);
  auto twice = whole;
  twice.insert(twice.end(), whole.begin() + std::ssize(program_archive_magic), whole.end());
  BOOST_TEST(!read_program_archive(twice));
  BOOST_TEST(is_refused({{"name", {static_cast<type>('?')}}}));
}

BOOST_AUTO_TEST_CASE(the_number_of_entries_is_limited) {
  archive_entries entries;
  while (entries.size() < program_archive_entries_max)
    entries[std::to_string(entries.size())];
  BOOST_TEST(!is_refused(entries));
  entries["one more"];
  BOOST_TEST(is_refused(entries));
}

BOOST_AUTO_TEST_SUITE_END()
