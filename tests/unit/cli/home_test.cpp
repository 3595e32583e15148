#include "clients/cpp/home.hpp"

#include "clients/cpp/lane_codec.hpp"
#include "clients/cpp/lane_signing.hpp"
#include "tests/support/scratch_directory.hpp"

#include <boost/test/unit_test.hpp>
#include <fstream>
#include <sys/stat.h>

using namespace signet;
using namespace signet::client_core;

namespace {
struct fixture {
  testing::scratch_directory scratch;
  home where{scratch.path() / "home"};
  static cluster_id cluster() { return *cluster_id::parse("000102030405060708090a0b0c0d0e0f"); }
};
mode_t mode_of(const std::filesystem::path& file) {
  struct stat facts {};
  BOOST_REQUIRE(::stat(file.c_str(), &facts) == 0);
  return facts.st_mode & 0777;
}
} // namespace

BOOST_FIXTURE_TEST_SUITE(home_tests, fixture)

BOOST_AUTO_TEST_CASE(an_identity_is_made_once_and_never_overwritten) {
  auto made = where.make_identity("alice");
  BOOST_REQUIRE_MESSAGE(made, (made ? std::string() : render(made.error())));
  auto again = where.make_identity("alice");
  BOOST_REQUIRE(!again);
  BOOST_TEST((again.error().code == ec::already_exists));
  auto loaded = where.load("alice");
  BOOST_REQUIRE(loaded);
  BOOST_TEST((loaded->who() == made->who()));
}

BOOST_AUTO_TEST_CASE(a_home_of_a_later_format_is_neither_read_nor_written) {
  const auto alice = where.make_identity("alice");
  BOOST_REQUIRE(alice);
  const auto is_refused = [](const auto& outcome) { return !outcome && outcome.error().code == ec::wrong_format; };
  std::ofstream(where.directory() / "format") << "3\n";
  BOOST_TEST(is_refused(where.load("alice")));
  BOOST_TEST(is_refused(where.resolve("alice")));
  BOOST_TEST(is_refused(where.make_identity("bob")));
  BOOST_TEST(is_refused(where.set_alias("friend", alice->who())));
  BOOST_TEST(is_refused(where.save_contact(alice->who(), {})));
  BOOST_TEST(is_refused(where.pin("mqtt://node", {cluster(), {}})));
  std::ofstream(where.directory() / "format") << "1\n";
  BOOST_TEST(where.load("alice").has_value());
}

BOOST_AUTO_TEST_CASE(keys_are_for_their_owner_alone) {
  auto made = where.make_identity("alice");
  BOOST_REQUIRE(made);
  BOOST_TEST(mode_of(made->directory / "sign-1.seed") == 0600U);
  BOOST_TEST(mode_of(made->directory) == 0700U);
  ::chmod((made->directory / "sign-1.seed").c_str(), 0644);
  auto key = where.load_key(*made, key_purpose::sign);
  BOOST_REQUIRE(!key);
  BOOST_TEST((key.error().code == ec::configuration));
}

BOOST_AUTO_TEST_CASE(a_name_cannot_lead_out_of_the_home) {
  for (const char* name : {"", "..", "../x", "a/b", ".hidden", "-x"})
    BOOST_TEST(!where.make_identity(name), name);
}

BOOST_AUTO_TEST_CASE(rotation_gives_new_keys_and_keeps_the_permalink) {
  auto old = where.make_identity("alice");
  BOOST_REQUIRE(old);
  auto next = where.rotate(*old);
  BOOST_REQUIRE_MESSAGE(next, (next ? std::string() : render(next.error())));
  BOOST_TEST((next->who() == old->who()));
  BOOST_TEST(next->newest().version() == 2U);
  auto before = where.load_key(*old, key_purpose::sign), after = where.load_key(*next, key_purpose::sign);
  BOOST_REQUIRE(before);
  BOOST_REQUIRE(after);
  BOOST_TEST((before->public_half() != after->public_half()));
  BOOST_REQUIRE(where.forget_newest(*next));
  BOOST_TEST(where.load("alice")->newest().version() == 1U);
}

BOOST_AUTO_TEST_CASE(a_lane_comes_back_as_it_was_saved) {
  auto alice = where.make_identity("alice"), bob = where.make_identity("bob");
  BOOST_REQUIRE(alice && bob);
  auto key = where.load_key(*alice, key_purpose::sign);
  lane_file lane;
  lane.tail.n = lane_number{7};
  lane.tail.link.raw[3] = 9;
  lane.waiting.push_back({lane_number{7}, lane.tail.link, {1, 2, 3}});
  BOOST_REQUIRE(where.save_lane(*alice, key->public_half(), cluster(), bob->who(), lane));
  auto back = where.load_lane(*alice, key->public_half(), cluster(), bob->who());
  BOOST_REQUIRE(back);
  BOOST_TEST((back->tail == lane.tail));
  BOOST_REQUIRE(back->waiting.size() == 1U);
  BOOST_TEST((back->waiting[0].body == bytes{1, 2, 3}));
  // Another device, another lane.
  auto other = where.load_lane(*alice, bob->newest().keys()[0].key, cluster(), bob->who());
  BOOST_REQUIRE(other);
  BOOST_TEST((other->tail == lane_tail{}));
}

BOOST_AUTO_TEST_CASE(a_version_that_was_verified_once_is_refused_after_any_change) {
  const auto alice = where.make_identity("alice").value();
  const auto good = to_bytes(alice.newest().serialised());
  const std::vector<bytes> chain{good};
  BOOST_TEST(where.save_contact(alice.who(), chain).has_value());
  BOOST_TEST(!where.save_contact(where.make_identity("bob")->who(), chain));
  auto forged = good;
  forged.back() ^= 1U;  // a signature, which the link of the version does not cover
  BOOST_REQUIRE(write_file(alice.directory / "v1", forged, true));
  for (int attempt = 0; attempt < 2; ++attempt)
    BOOST_TEST(!where.load("alice"));
}

BOOST_AUTO_TEST_CASE(private_messages_that_are_signed_together_share_a_key_until_they_are_renumbered) {
  const auto alice = where.make_identity("alice").value();
  const auto between = find_correspondence(where, "alice", "alice").value();
  const own_lane place{where, between, cluster()};
  const bytes secret(encryption_key::size, 7);
  std::filesystem::create_directory(alice.directory / "reading");
  BOOST_REQUIRE(write_file(alice.directory / "reading" / (cluster().hex() + "-1"), secret, false));
  const auto keys = load_encryption_keys(alice, cluster()).value();
  const std::array readers{keys.at(0).key};
  const auto key_of = [&](const lane_file::pending& message) {
    return open_box(read_object(message.body)->body, *read_header(message.body), between.key->public_half(), keys).value().key.secret;
  };
  lane_file lane;
  const std::vector<unsigned_message> messages{{"text", {}, "refused", {}, 0, {}}, {"text", {}, "renumbered", {}, 0, {}}};
  BOOST_REQUIRE(append_to_lane(lane, place, messages, readers));
  const auto shared = key_of(lane.waiting[0]);
  BOOST_TEST((key_of(lane.waiting[1]) == shared));

  BOOST_REQUIRE(place.save(lane));
  lane = place.load().value();
  const std::vector behind{lane.waiting[1]};
  lane.refuse(2);
  BOOST_REQUIRE(sign_again(lane, place, behind));
  BOOST_TEST((lane.waiting.at(0).n == lane_number{1}));
  BOOST_TEST((key_of(lane.waiting[0]) != shared));
}

BOOST_AUTO_TEST_CASE(a_lane_of_format_1_is_read_and_its_next_save_raises_the_format) {
  const auto alice = where.make_identity("alice").value();
  const auto device = where.load_key(alice, key_purpose::sign)->public_half();
  BOOST_REQUIRE(where.save_lane(alice, device, cluster(), alice.who(), {}));
  std::filesystem::remove(where.directory() / "format");
  const auto end = R"("n":7,"link":")" + std::string(64, 'a') + '"';
  std::ofstream(std::filesystem::directory_iterator(alice.directory / "lanes")->path()) << "{" << end << R"(,"waiting":[{)" << end << R"(,"body":"AQID"}]})";
  for (int saves = 0; saves < 2; ++saves) {
    const auto lane = where.load_lane(alice, device, cluster(), alice.who()).value();
    BOOST_TEST((lane.tail.n == lane_number{7} && lane.waiting.at(0).link == lane.tail.link));
    BOOST_TEST((lane.waiting.at(0).body == bytes{1, 2, 3}));
    BOOST_TEST(where.count_waiting(alice, device) == 1U);
    BOOST_REQUIRE(where.save_lane(alice, device, cluster(), alice.who(), lane));
  }
  BOOST_TEST(as_text(read_file(where.directory() / "format", 64).value()) == "2\n");
}

BOOST_AUTO_TEST_CASE(a_lane_file_is_refused_if_it_is_cut_anywhere_or_extended) {
  const lane_file::pending message{lane_number{1}, {}, {1, 2, 3}, log_index{9}};
  auto raw = encode_lane_file({{lane_number{1}, {}}, {message}, {message, message}, {message}, {encryption_key{}}});
  const auto whole = decode_lane_file(raw).value();
  BOOST_TEST(encode_lane_file(whole) == raw);
  for (std::size_t size = 0; size < raw.size(); ++size)
    BOOST_TEST(!decode_lane_file(bytes_view{raw}.first(size)), size);
  raw.push_back(0);
  BOOST_TEST(!decode_lane_file(raw));
}

BOOST_AUTO_TEST_CASE(a_damaged_lane_file_is_an_error_and_not_a_new_lane) {
  auto alice = where.make_identity("alice");
  auto key = where.load_key(*alice, key_purpose::sign);
  BOOST_REQUIRE(where.save_lane(*alice, key->public_half(), cluster(), alice->who(), {}));
  for (const auto& file : std::filesystem::directory_iterator(alice->directory / "lanes"))
    std::ofstream(file.path(), std::ios::trunc) << "{\"n\":1";
  auto back = where.load_lane(*alice, key->public_half(), cluster(), alice->who());
  BOOST_REQUIRE(!back);
  BOOST_TEST((back.error().code == ec::corrupt));
}

BOOST_AUTO_TEST_CASE(a_node_is_pinned_at_first_use_and_another_one_is_refused) {
  pinned_node first{cluster(), {}};
  first.node_key.raw[0] = 1;
  auto second = first;
  second.node_key.raw[0] = 2;
  BOOST_REQUIRE(where.pin("mqtt://127.0.0.1:1", first));
  BOOST_REQUIRE(where.pin("mqtt://127.0.0.1:1", first));
  auto refused = where.pin("mqtt://127.0.0.1:1", second);
  BOOST_REQUIRE(!refused);
  BOOST_TEST(refused.error().context.find("another node key") != std::string::npos);
  BOOST_TEST(where.pin("mqtt://127.0.0.1:2", second).has_value());
}

BOOST_AUTO_TEST_CASE(a_contact_never_goes_back_to_an_older_history) {
  home theirs{scratch.path() / "theirs"};
  auto bob = theirs.make_identity("bob");
  auto newer = theirs.rotate(*bob);
  BOOST_REQUIRE(newer);
  std::vector<bytes> chain;
  for (const auto& version : newer->versions)
    chain.push_back(to_bytes(version.serialised()));
  BOOST_REQUIRE(where.save_contact(bob->who(), chain));
  chain.pop_back();
  auto older = where.save_contact(bob->who(), chain);
  BOOST_REQUIRE(!older);
  BOOST_TEST((older.error().code == ec::version_conflict));
  BOOST_TEST(where.load_chain(bob->who())->size() == 2U);
}

BOOST_AUTO_TEST_CASE(an_alias_resolves_and_does_not_hide_an_own_identity) {
  auto alice = where.make_identity("alice");
  permalink bob;
  bob.raw[0] = 5;
  BOOST_REQUIRE(where.set_alias("bob", bob));
  BOOST_TEST((*where.resolve("bob") == bob));
  BOOST_TEST(where.name_of(bob) == "bob");
  BOOST_TEST(!where.set_alias("alice", bob));
  BOOST_TEST(!where.resolve("carol"));
}

BOOST_AUTO_TEST_SUITE_END()
