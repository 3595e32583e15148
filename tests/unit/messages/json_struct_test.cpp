#include "messages/util/json_struct.hpp"

#include "messages/admin/dispatcher.hpp"
#include "messages/util/json_input.hpp"

#include <boost/test/unit_test.hpp>

namespace signet {
namespace {

struct point {
  std::int64_t x{}, y{};
  SIGNET_JSON_FIELDS(x, y)
};

struct shape {
  std::string name = "unnamed";
  bool closed{};
  std::uint32_t width{};
  double scale{};
  std::vector<point> corners{};
  std::map<std::string, std::uint64_t> counts{};
  std::optional<std::string> note{};
  nullable<std::uint64_t> owner{};
  field_group<point> origin{};
  raw_json extra{};
  omitted_if_empty<shape> parts;
  SIGNET_JSON_FIELDS(name, closed, width, scale, corners, counts, note, owner, origin, extra, parts)
};

constexpr std::string_view default_shape =
    R"({"closed":false,"corners":[],"counts":{},"extra":null,"name":"unnamed","owner":null,"scale":0.0,"width":0})";

std::string refusal_of(std::string_view text) {
  const auto found = read_json_strictly<shape>(parse_json(text));
  BOOST_TEST_REQUIRE(!found.has_value(), text);
  BOOST_TEST((found.error().code == ec::configuration));
  return found.error().context;
}

constexpr admin::endpoint<point, point> mirror{"/points", "mirror"};
constexpr admin::endpoint<empty_object, point> locate{"/points", "locate"};

std::string answer_to(std::string_view body) {
  const auto answer = admin::dispatcher{body}
                          .on(mirror,
                              [](const point& from) {
                                return point{from.y, from.x};
                              })
                          .on(locate, []() -> result<point> { return fail(ec::not_found, "no point"); })
                          .answer();
  return answer ? *answer : std::string{name(answer.error().code)} + ": " + answer.error().context;
}

BOOST_AUTO_TEST_SUITE(json_struct)

BOOST_AUTO_TEST_CASE(a_field_without_a_value_is_left_out_or_null_as_its_type_says) {
  BOOST_TEST(to_json_text(shape{}) == default_shape);
  BOOST_TEST(to_json_text(empty_object{}) == "{}");
}

BOOST_AUTO_TEST_CASE(every_kind_of_field_survives_a_round_trip) {
  const auto text = R"({"closed":true,"corners":[{"x":-1,"y":2}],"counts":{"a":18446744073709551615},)"
                    R"("extra":{"any":[1,"two"]},"name":"box","note":"","owner":0,"parts":[)" +
                    std::string{default_shape} + R"(],"scale":1.5,"width":4294967295,"x":3,"y":0})";
  const auto found = read_json_strictly<shape>(parse_json(text));
  BOOST_TEST_REQUIRE(found.has_value());
  BOOST_TEST(found->corners.at(0).x == -1);
  BOOST_TEST((found->origin.is_present && found->origin.x == 3));
  BOOST_TEST(!found->parts.at(0).origin.is_present);
  BOOST_TEST(to_json_text(*found) == text);
}

BOOST_AUTO_TEST_CASE(missing_fields_keep_their_defaults_and_unknown_fields_are_ignored) {
  const auto found = read_json_strictly<shape>(parse_json(R"({"added_later":[1]})"));
  BOOST_TEST(to_json_text(found.value()) == default_shape);
}

BOOST_AUTO_TEST_CASE(in_an_answer_a_wrong_type_counts_as_missing) {
  const auto found = read_json_text<shape>(
      R"({"name":7,"note":null,"width":9,"corners":["a",{"x":1}],"counts":{"a":"b","c":2},"x":"left"})");
  BOOST_TEST((found.name == "unnamed" && !found.note && found.width == 9 && !found.origin.is_present));
  BOOST_TEST(to_json_text(found.corners) == R"([{"x":1,"y":0}])");
  BOOST_TEST(to_json_text(found.counts) == R"({"c":2})");
  BOOST_TEST(to_json_text(read_json_text<shape>("{")) == default_shape);
}

BOOST_AUTO_TEST_CASE(in_a_request_a_wrong_type_is_refused_with_the_name_of_the_field) {
  BOOST_TEST(refusal_of("{") == "the request must be a JSON object");
  BOOST_TEST(refusal_of("[]") == "the request must be a JSON object");
  BOOST_TEST(refusal_of(R"({"closed":1})") == R"(the field "closed" must be true or false)");
  BOOST_TEST(refusal_of(R"({"note":null})") == R"(the field "note" must be a string)");
  BOOST_TEST(refusal_of(R"({"scale":"1"})") == R"(the field "scale" must be a number)");
  BOOST_TEST(refusal_of(R"({"corners":{}})") == R"(the field "corners" must be an array)");
  BOOST_TEST(refusal_of(R"({"parts":[{"counts":{"a":true}}]})").starts_with(R"(the field "parts[].counts.a" must)"));
}

BOOST_AUTO_TEST_CASE(an_integer_is_never_truncated) {
  for (const std::string number : {"-1", "4294967296", "1.5", "1e300", "18446744073709551616"})
    BOOST_TEST(refusal_of(R"({"width":)" + number + "}") ==
               R"(the field "width" must be an integer from 0 to 4294967295)");
  BOOST_TEST(refusal_of(R"({"x":9223372036854775808})").starts_with(R"(the field "x" must be an integer)"));
  BOOST_TEST(read_json_text<shape>(R"({"width":30.0})").width == 30U);
}

BOOST_AUTO_TEST_CASE(the_output_is_always_valid_json) {
  BOOST_TEST(to_json_text(std::string{"a\xff"}) == "\"a\xef\xbf\xbd\"");
  BOOST_TEST(to_json_text(raw_json{"{"}) == "null");
}

BOOST_AUTO_TEST_CASE(writing_into_an_object_keeps_its_other_members) {
  auto object = parse_json(R"({"x":9,"z":3})");
  write_json(object, point{1, 2});
  BOOST_TEST(object.dump() == R"({"x":1,"y":2,"z":3})");
}

BOOST_AUTO_TEST_CASE(a_request_reaches_the_handler_of_its_endpoint) {
  BOOST_TEST(admin::request_text(mirror, {1, 2}) == R"({"do":"mirror","x":1,"y":2})");
  BOOST_TEST(answer_to(admin::request_text(mirror, {1, 2})) == R"({"x":2,"y":1})");
  BOOST_TEST(answer_to(admin::request_text(locate)) == "not_found: no point");
}

BOOST_AUTO_TEST_CASE(a_bad_request_reaches_no_handler) {
  BOOST_TEST(answer_to(R"({"do":"turn"})") ==
             R"(configuration: unknown action "turn" in the field "do"; use one of: mirror, locate)");
  BOOST_TEST(answer_to(R"({"do":5})") == R"(configuration: the field "do" must be a string)");
  BOOST_TEST(answer_to(R"({"do":"mirror","x":"1"})").starts_with(R"(configuration: the field "x" must be)"));
  BOOST_TEST(answer_to("") == "configuration: the request must be a JSON object");
}

BOOST_AUTO_TEST_SUITE_END()
} // namespace
} // namespace signet
