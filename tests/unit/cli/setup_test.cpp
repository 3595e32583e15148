// The parsers of set-up and of credentials, with seeded random input.
#include "storage/s3/credential_process.hpp"
#include "storage/s3/credentials.hpp"
#include "storage/s3/object_writer.hpp"
#include "tools/cli/setup/config_file.hpp"
#include "tools/cli/setup/join_protocol.hpp"

#include <boost/test/unit_test.hpp>
#include <random>

namespace signet::cli {
namespace {

std::string awkward_text(std::mt19937& random) {
  constexpr std::string_view alphabet = "ab \t\n\"'\\#;[]=:$";
  std::string out(random() % 12, ' ');
  std::ranges::generate(out, [&] { return alphabet[random() % alphabet.size()]; });
  return out;
}

} // namespace

BOOST_AUTO_TEST_SUITE(setup)

BOOST_AUTO_TEST_CASE(a_truncated_or_changed_token_is_refused) {
  const auto text = join_token{{}, {}, wall_ms{7}, "node-2", "[::1]:7000"}.text();
  BOOST_TEST(join_token::parse(text).value().text() == text);
  for (std::size_t at = 0; at < text.size(); ++at) {
    auto changed = text;
    changed[at] = text[at] == 'A' ? 'w' : 'A';
    BOOST_TEST(!join_token::parse(changed).has_value());
    BOOST_TEST(!join_token::parse(text.substr(0, at)).has_value());
  }
}

BOOST_AUTO_TEST_CASE(a_setting_reads_back_and_leaves_the_others_alone) {
  std::mt19937 random{1};
  std::string config = "[nodes.a]\nzone = 'kept'\n [ nodes.\"b\" ] # comment\n[nodes.b.listen]\nmqtt = '127.0.0.1:1'";
  for (int round = 0; round < 200; ++round) {
    const auto zone = awkward_text(random);
    config = with_setting(config, "nodes.b", "zone", zone);
    const auto settings = parse_settings(config, "test", "b", {}).value();
    BOOST_TEST(settings.zone == zone);
    BOOST_TEST(settings.nodes.front().zone == "kept");
  }
}

BOOST_AUTO_TEST_CASE(escaped_words_and_profiles_survive_any_text) {
  std::mt19937 random{2};
  for (int round = 0; round < 2'000; ++round) {
    const auto word = awkward_text(random);
    std::string line = "program ''";
    for (const char c : word)
      line.append("\\").push_back(c);
    BOOST_TEST((storage::s3::split_words(line) == std::vector<std::string>{"program", word}));
    BOOST_TEST((storage::s3::parse_profile(word + "\n[own]\nKEY: x", "own") == storage::s3::variables{{"key", "x"}}));
  }
}

BOOST_AUTO_TEST_CASE(equal_parts_hold_an_object_of_any_expected_size) {
  for (std::uint64_t size = 1; size < std::uint64_t{5} << 40; size *= 3) {
    const auto part = storage::s3::part_bytes_for(size);
    BOOST_TEST((part >= 5U << 20 && part <= std::uint64_t{5} << 30 && part * 10'000 >= 2 * size));
  }
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace signet::cli
