// Boxes and reader records against the vectors of an independent implementation.
#include "messages/envelope/box.hpp"

#include <boost/test/unit_test.hpp>
#include <fstream>
#include <nlohmann/json.hpp>

using namespace signet;

namespace {

struct box_vectors {
  nlohmann::json all = nlohmann::json::parse(std::ifstream{SIGNET_SOURCE_DIR "/tests/vectors/private/boxes.json"});
  encryption_secret mine{secret_bytes::copy_of(raw(all["reading_secret"]))};

  static bytes raw(const nlohmann::json& hex) { return from_hex(hex.get<std::string>()).value(); }
  static public_key signer(const nlohmann::json& at) { return *public_key::from(raw(at["signingKey"])); }
  static message_header place(const nlohmann::json& at) {
    return {*cluster_id::from(raw(at["clusterId"])),
            *permalink::from(raw(at["author"])),
            *permalink::from(raw(at["recipient"])),
            at["n"].get<lane_number>(),
            *link::from(raw(at["previous"])),
            at["timeMs"].get<wall_ms>(),
            {},
            {},
            at["expiresMs"].get<wall_ms>()};
  }
};

} // namespace

BOOST_FIXTURE_TEST_SUITE(boxes, box_vectors)

BOOST_AUTO_TEST_CASE(those_for_devices_open_and_are_made_again) {
  const auto& at = all["place"];
  for (const auto& each : all["good"]) {
    const auto box = raw(each["box"]);
    const auto opened = open_box(box, place(at), signer(at), {&mine, 1});
    BOOST_TEST_REQUIRE(opened.has_value() == (box[0] == 1));
    if (!opened)
      continue;
    BOOST_TEST(opened->contents.body == raw(each["contents"]["bytes"]));
    BOOST_TEST(make_box(opened->key, place(at), signer(at), opened->contents) == box);
  }
}

BOOST_AUTO_TEST_CASE(what_is_changed_or_moved_is_refused_by_name) {
  for (const auto& each : all["bad"]) {
    auto at = all["place"];
    at.update(each.value("place", nlohmann::json::object()));
    const auto opened = open_box(raw(each.value("box", all["good"][0]["box"])), place(at), signer(at), {&mine, 1});
    BOOST_TEST((opened ? "opened" : opened.error()) == each["reason"].get<std::string>(), each["what"]);
  }
}

BOOST_AUTO_TEST_CASE(a_known_key_opens_only_boxes_with_its_head) {
  const auto& at = all["place"];
  const auto key = make_box_key({&mine.key, 1}).value(), other = make_box_key({&mine.key, 1}).value();
  const auto box = make_box(key, place(at), signer(at), {"text", {}, {}, {}, {1, 2, 3}});
  BOOST_TEST(open_box(box, place(at), signer(at), {}, &key).value().contents.body == (bytes{1, 2, 3}));
  BOOST_TEST(open_box(box, place(at), signer(at), {}, &other).error() == "not_for_this_device");
  BOOST_TEST(open_box(box, place(at), signer(at), {&mine, 1}, &other).has_value());
  BOOST_TEST(open_box(box, {}, signer(at), {}, &key).error() == "moved");
}

BOOST_AUTO_TEST_CASE(no_byte_of_a_record_can_change) {
  const auto holds = [cluster = place(all["place"]).cluster](const bytes& record) {
    return verify(parse_reader(record).value_or(reader_record{}), cluster);
  };
  auto record = raw(all["reader"]["record"]);
  BOOST_TEST(holds(record));
  for (auto& byte : record) {
    byte ^= 1U;
    BOOST_TEST(!holds(record));
    byte ^= 1U;
  }
}

BOOST_AUTO_TEST_SUITE_END()
