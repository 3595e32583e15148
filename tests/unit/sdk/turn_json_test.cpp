#include "signet/turn_json.hpp"
#include "tests/unit/sdk/turns.hpp"

#include <boost/test/unit_test.hpp>

using namespace signet;
using namespace signet::bots;

namespace {

bytes raw(std::string_view text) { return to_bytes(as_bytes(text)); }

std::string why_refused(std::string_view line, const turn_request& of) {
  try {
    read_result(line, of);
    return "accepted";
  } catch (const std::invalid_argument& why) {
    return why.what();
  }
}

void comes_back(const turn_request& request) {
  const auto line = to_line(request);
  BOOST_TEST(line.find('\n') == std::string::npos);
  const auto back = read_request(line);
  BOOST_TEST((back.id == request.id && back.bot == request.bot && back.user == request.user));
  BOOST_TEST((back.number == request.number && back.attempt == request.attempt && back.now == request.now));
  BOOST_TEST((back.seed == request.seed && back.state == request.state && back.outside == request.outside));
  BOOST_TEST((back.cause == request.cause));
}

void comes_back(const turn_result& result, const turn_request& of) {
  const auto line = to_line(result, of);
  BOOST_TEST(line.find('\n') == std::string::npos);
  BOOST_TEST((read_result(line, of) == result));
}

const turn_request hello = request_for(text_message("hello"));

} // namespace

BOOST_AUTO_TEST_SUITE(turn_json)

BOOST_AUTO_TEST_CASE(a_request_comes_back_as_it_was_whatever_its_cause) {
  auto request = hello;
  comes_back(request);
  request.attempt = 4;
  request.state = {true, raw(R"({"count":2,"half":0.5})")};
  request.outside = {{"rate", "1.08"}, {"picture", std::string{"\x00\xff", 2}}, {"nothing", ""}};
  comes_back(request);
  request.state = {false, raw(std::string_view{"\x00\x01\x80", 3})};
  request.cause = timer_fired{"reminder", wall_ms{5}, raw("wake\nup")};
  comes_back(request);
  request.cause = presence_changed{true};
  comes_back(request);
  auto binary = text_message("");
  binary.type = "scan";
  binary.content_type = "image/png";
  binary.body = {0xff, 0x00};
  binary.thread = {};
  request.cause = binary;
  comes_back(request);
}

BOOST_AUTO_TEST_CASE(the_lines_of_the_documentation_are_what_is_written) {
  auto request = hello;
  request.state = {true, raw(R"({"count":2})")};
  const auto line = to_line(request);
  BOOST_TEST(line.starts_with(R"({"id":7,"bot":"b0b0)"));
  BOOST_TEST(line.find(R"("state":{"count":2},"message":{"link":"1111)") != std::string::npos);
  BOOST_TEST(line.find(R"("type":"text")") != std::string::npos);
  BOOST_TEST(line.find(R"("text":"hello"})") != std::string::npos);
  const auto result = read_result(R"({"id":7,"state":{"count":3},"send":[{"text":"hello yourself"}]})", request);
  BOOST_REQUIRE(result.state);
  BOOST_TEST(as_text(result.state->data) == R"({"count":3})");
  BOOST_REQUIRE_EQUAL(result.messages.size(), 1u);
  const auto& sent = result.messages.front();
  BOOST_TEST((sent.to == request.user && sent.type == "text" && as_text(sent.body) == "hello yourself"));
}

BOOST_AUTO_TEST_CASE(an_answer_to_the_user_names_the_message_that_came_unless_it_says_otherwise) {
  const auto& came = std::get<message_arrived>(hello.cause);
  const auto sent = read_result(R"({"id":7,"send":[{"text":"a"},{"text":"b","reply_to":"","thread":""},{"to":")" +
                                  someone(3).hex() + R"(","text":"c"}]})", hello).messages;
  BOOST_REQUIRE_EQUAL(sent.size(), 3u);
  BOOST_TEST((sent[0].reply_to == came.link && sent[0].thread == came.thread));
  BOOST_TEST((sent[1].reply_to.is_zero() && sent[1].thread.is_zero()));
  BOOST_TEST((sent[2].reply_to.is_zero() && sent[2].thread.is_zero() && sent[2].to == someone(3)));
  const auto later = request_for(timer_fired{"t", wall_ms{1}, {}});
  BOOST_TEST(read_result(R"({"id":7,"send":[{"text":"a"}]})", later).messages[0].reply_to.is_zero());
}

BOOST_AUTO_TEST_CASE(a_result_comes_back_as_it_was) {
  turn_result result;
  result.id = 7;
  comes_back(result, hello);
  result.state = state_value{};
  result.messages = {{hello.user, "text", "", raw("a"), {}, {}}, {someone(9), "scan", "image/png", {0xff}, {}, {}}};
  result.messages.push_back({hello.user, "", "", {}, std::get<message_arrived>(hello.cause).thread, {}});
  result.timers = {{"reminder", wall_ms{77}, raw("x")}, {"gone", std::nullopt, {}}};
  result.outside = {{"rate", "1.08"}};
  result.trace = "one\ntwo";
  comes_back(result, hello);
  result.state = state_value{false, {0, 1, 2}};
  comes_back(result, hello);
  turn_result failed;
  failed.id = 7;
  failed.error = "no such city";
  failed.outside = result.outside;
  comes_back(failed, hello);
}

BOOST_AUTO_TEST_CASE(a_turn_of_any_allowed_size_fits_its_line) {
  turn_result result;
  result.id = 7;
  for (int i = 0; i < 2; ++i)
    result.messages.push_back({hello.user, "text", "", bytes(message_bytes_max, i == 0 ? '"' : 0x01), {}, {}});
  result.state = state_value{false, bytes(state_bytes_max, 0x01)};
  result.outside = {{"a", std::string(turn_outside_bytes_max - 1, '\x01')}};
  comes_back(result, hello);
}

BOOST_AUTO_TEST_CASE(state_may_be_any_json_value) {
  for (const auto* text : {"true", "0", "-4", "1.5", R"("text")", "[1,2]", R"({"z":1,"a":{"$bytes":"AA"}})", R"("")"}) {
    const auto result = read_result(R"({"id":7,"state":)" + std::string{text} + "}", hello);
    BOOST_REQUIRE(result.state);
    BOOST_TEST(result.state->json);
    BOOST_TEST(as_text(result.state->data) == text);
  }
  BOOST_TEST((read_result(R"({"id":7,"state":null})", hello).state == state_value{}));
  BOOST_TEST(!read_result(R"({"id":7})", hello).state);
}

BOOST_AUTO_TEST_CASE(a_timer_counts_from_the_time_of_the_turn) {
  const auto timers =
    read_result(R"({"id":7,"timers":[{"name":"a","after_ms":500},{"name":"b","due_ms":9},{"name":"c"}]})", hello).timers;
  BOOST_REQUIRE_EQUAL(timers.size(), 3u);
  BOOST_TEST((timers[0].due == wall_ms{value(hello.now) + 500}));
  BOOST_TEST((timers[1].due == wall_ms{9}));
  BOOST_TEST(!timers[2].due);
}

BOOST_AUTO_TEST_CASE(a_refusal_tells_the_author_of_the_program_what_is_wrong_and_quotes_nothing) {
  const auto refused = [](std::string_view line) { return why_refused(line, hello); };
  BOOST_TEST(refused("hello") == "no JSON: wrong at byte 1");
  BOOST_TEST(refused(R"({"id":7,"send":[{"text":"secret)") .find("secret") == std::string::npos);
  BOOST_TEST(refused("[]") == "a JSON value, but no object");
  BOOST_TEST(refused("{}") == "result: \"id\" is missing");
  BOOST_TEST(refused(R"({"id":8})") == "result: \"id\" is that of another request");
  BOOST_TEST(refused(R"({"id":7,"stat":1})") == "result: \"stat\" is not known here");
  BOOST_TEST(refused(R"({"id":7,"send":{}})") == "send is no list");
  BOOST_TEST(refused(R"({"id":7,"send":["x"]})") == "send is no object");
  BOOST_TEST(refused(R"({"id":7,"send":[{"to":"bob"}]})") == "send: \"to\" is not 64 hexadecimal digits");
  BOOST_TEST(refused(R"({"id":7,"send":[{"to":""}]})") == "send: \"to\" names nobody");
  BOOST_TEST(refused(R"({"id":7,"send":[{"text":1}]})") == "send: \"text\" is no text");
  BOOST_TEST(refused(R"({"id":7,"send":[{"base64":"*"}]})") == "send: \"base64\" is not base64url without padding");
  BOOST_TEST(refused(R"({"id":7,"send":[{"text":"","base64":""}]})").find("stands beside \"text\"") != std::string::npos);
  BOOST_TEST(refused(R"({"id":7,"timers":[{"name":"a","after_ms":1.5}]})").find("whole number") != std::string::npos);
  BOOST_TEST(refused(R"({"id":7,"timers":[{"name":"a","due_ms":-1}]})").find("whole number") != std::string::npos);
  BOOST_TEST(refused(R"({"id":7,"state":{"a":[18446744073709551616]}})").find("does not fit 64 bits") != std::string::npos);
  BOOST_TEST(refused(R"({"id":7,"state":-9223372036854775809})").find("does not fit 64 bits") != std::string::npos);
  BOOST_TEST(refused(R"({"id":7,"timers":[{"name":"a","after_ms":1,"due_ms":1}]})").find("beside") != std::string::npos);
  BOOST_TEST(refused(R"({"id":7,"timers":[{"name":"","after_ms":1}]})") == "a timer without a name");
  BOOST_TEST(refused(R"({"id":7,"outside":[{"name":"a"},{"name":"a"}]})") == "two outside calls of one name");
  BOOST_TEST(refused("{\"id\":7,\"state\":\"\xff\"}").starts_with("no JSON: wrong at byte"));
  BOOST_TEST(refused(R"({"id":7,"state":)" + std::string(100'000, '[') + "}") == "nested deeper than 64");
  std::string names, values;
  for (int i = 0; i < 3'000; ++i)
    names += (i == 0 ? "" : ",") + ("\"" + std::to_string(i)) + "\":0";
  for (int i = 0; i < 150'000; ++i)
    values += i == 0 ? "0" : ",0";
  BOOST_TEST(refused(R"({"id":7,"state":{)" + names + "}}") == "an object with more than 2048 names");
  BOOST_TEST(refused(R"({"id":7,"state":[)" + values + "]}") == "more than 100000 values");
  BOOST_TEST(refused(R"({"id":7,"state":")" + std::string(state_bytes_max, 'x') + "\"}") ==
             "bytes of state: 65538, and 65536 are allowed");
}

BOOST_AUTO_TEST_CASE(an_error_is_one_line_of_bounded_length_and_nothing_else_counts) {
  const auto result = read_result(R"({"id":7,"error":"a\nb\u001b[31m","trace":"c\nd\t","state":1,"send":"?"})", hello);
  BOOST_TEST(result.error.value() == "a b [31m");
  BOOST_TEST(result.trace == "c\nd ");
  BOOST_TEST(!result.state);
  std::string long_one;
  while (long_one.size() < 3 * error_bytes_max)
    long_one += "€";
  turn_result failed;
  failed.id = 7;
  failed.error = long_one;
  const auto back = read_result(to_line(failed, hello), hello);
  BOOST_TEST(back.error->size() == error_bytes_max - error_bytes_max % 3);
}

BOOST_AUTO_TEST_CASE(a_handler_with_many_attempts_keeps_its_error) {
  const auto result = read_result(R"({"id":7,"error":"its own","rule":{"attempts":1000}})", hello);
  BOOST_TEST(result.error.value() == "its own");
  BOOST_TEST(result.rule.attempts.value() == 1'000U);
}

BOOST_AUTO_TEST_CASE(a_line_tells_whose_result_it_is_even_if_the_rest_is_wrong) {
  BOOST_TEST(find_id(R"({"id":7,"nonsense)").value() == 7u);
  BOOST_TEST(find_id(R"({"send":[{"id":3}],"id":8})").value() == 8u);
  for (const auto* line : {"", "hello", "[7]", "7", R"({"id":"7"})", R"({"id":-7})", R"({"id":[7]})", R"({"x":{"id":7}})"})
    BOOST_TEST(!find_id(line));
}

BOOST_AUTO_TEST_CASE(a_manifest_comes_back_and_its_numbers_have_ranges) {
  program_manifest manifest{"identity-check", "1.2", true, 8, 3, false, 1000, 64, true};
  BOOST_TEST((read_manifest(to_text(manifest)) == manifest));
  BOOST_TEST((read_manifest(R"({"name":"echo"})") == program_manifest{.name = "echo", .version = ""}));
  for (const auto* wrong : {"{}", R"({"name":"Echo"})", R"({"name":""})", R"({"name":"a/b"})", R"({"name":"a","paralel":2})",
                            R"({"name":"a","parallel":0})", R"({"name":"a","parallel":65})",
                            R"({"name":"a","network":1})", R"({"name":"a","turn_timeout_ms":9})"})
    BOOST_CHECK_THROW(read_manifest(wrong), std::invalid_argument);
}

BOOST_AUTO_TEST_CASE(a_manifest_opens_an_entry_to_everybody_or_to_named_clients) {
  const auto with = [](const std::string& named) {
    return read_manifest(R"({"name":"a","actors":["k"],"open_to_clients":["k/All"],"open_to_named_clients":)" + named + "}");
  };
  const auto manifest = with(R"({"k/Some":["desk","Night.shift"],"k/None":[]})");
  BOOST_TEST(manifest.open_to_named_clients.at("k/Some").size() == 2u);
  BOOST_TEST((read_manifest(to_text(manifest)) == manifest));
  for (const auto* wrong : {"{}", "[]", R"({"k/All":["desk"]})", R"({"other/Some":["desk"]})", R"({"k/Some":"desk"})",
                            R"({"k/Some":["desk","*"]})", R"({"k/Some":["a=b"]})", R"({"k/Some":[""]})"})
    BOOST_CHECK_THROW(with(wrong), std::invalid_argument);
}

BOOST_AUTO_TEST_SUITE_END()
