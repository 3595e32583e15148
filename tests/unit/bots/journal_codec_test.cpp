// Both stored forms of a journal give a program the same request, and the stored names of timers keep their meaning.
#include "actors/bots/records/blocking_wait.hpp"
#include "actors/bots/records/journal_codec.hpp"
#include "signet/turn_json.hpp"

#include <boost/test/unit_test.hpp>

namespace signet::testing {
namespace {

const journal_owner codec_owner{permalink{{1}}, permalink{{2}}, "cart/7"};

bytes joined(const journal_entry& entry, journal_form form) {
  auto [out, cause, after] = encode(entry, form);
  append(out, cause);
  append(out, after);
  return out;
}

/// The first of each kind has only defaults, and the second has none.
std::vector<bots::turn_cause> sample_causes() {
  const bytes body{0, 0xff, 'a'};
  const bots::version_mark version{permalink{{3}}, 300, link{{4}}, link{{5}}};
  return {bots::message_arrived{},
          bots::message_arrived{link{{6}}, link{{7}}, link{{8}}, inbox_position{9}, log_index{1U << 30U}, wall_ms{11},
                                "text", "text/plain", body, "proof", digest{{12}}, version},
          bots::timer_fired{},
          bots::timer_fired{"abc", wall_ms{UINT64_MAX / 2}, body},
          bots::presence_changed{},
          bots::presence_changed{true},
          bots::message_sealed{{}, "{}"},
          bots::message_sealed{link{{13}}, R"({"a":1})"},
          bots::actor_mail{},
          bots::actor_mail{bots::mail_kind::refusal,
                           "bank",
                           "account/ab",
                           1ULL << 50U,
                           wall_ms{14},
                           permalink{{15}},
                           "Pay",
                           body,
                           "00ff",
                           false,
                           wall_ms{16},
                           true,
                           link{{17}},
                           {{"a", " 0a  ff "}, {"be", "AB"}}}};
}

journal_entry sample_entry(const bots::turn_cause& cause) {
  bots::turn_request request;
  request.bot = codec_owner.bot;
  request.user = codec_owner.user;
  request.actor = codec_owner.actor;
  request.number = 128;
  request.attempt = 2;
  request.now = wall_ms{1'800'000'000'000};
  request.seed.fill(0x80);
  request.state = {true, to_bytes(as_bytes(R"({"n":1})"))};
  request.outside = {{"pay", std::string{"\0\xfe", 2}}, {"face", "cafe babe"}};
  request.rows = {{"items/a", "items/b"}};
  request.timer_id = "0123";
  request.cause = cause;
  return {request, std::string(32, 'e'), 127, "signet:wait", "0a0b 0c0d +0e0f", true, 3};
}

} // namespace

BOOST_AUTO_TEST_SUITE(journal_codec)

BOOST_AUTO_TEST_CASE(both_forms_return_what_was_recorded) {
  for (const auto& cause : sample_causes())
    for (const auto form : {journal_form::text, journal_form::binary}) {
      const auto entry = sample_entry(cause);
      auto read = decode_journal_entry(joined(entry, form)).value();
      BOOST_TEST(take_request_text(read, codec_owner) == bots::to_line(std::get<bots::turn_request>(entry.request)));
      BOOST_TEST(
          (std::tie(read.path, read.wait_turn, read.awaits, read.fingerprint, read.has_state, read.rows_read) ==
           std::tie(entry.path, entry.wait_turn, entry.awaits, entry.fingerprint, entry.has_state, entry.rows_read)));
    }
}

BOOST_AUTO_TEST_CASE(a_binary_entry_that_lacks_its_end_is_refused) {
  for (const auto& cause : sample_causes()) {
    const auto raw = joined(sample_entry(cause), journal_form::binary);
    for (std::size_t size = 0; size < raw.size(); ++size)
      BOOST_TEST(!decode_journal_entry(bytes_view{raw}.first(size)));
  }
}

BOOST_AUTO_TEST_CASE(the_binary_form_is_fixed) {
  bots::turn_request request;
  request.number = 300;
  request.cause = bots::actor_mail{.kind = bots::mail_kind::answer, .type = "text", .id = "0a"};
  BOOST_TEST(to_hex(joined({.request = request, .path = "text 0123456789", .wait_turn = 2}, journal_form::binary)) ==
             "01"
             "031d0920"
             "2a0123456789"
             "02"
             "01ac02"
             "0429021c103061");
}

BOOST_AUTO_TEST_CASE(the_names_of_timers_are_those_that_earlier_releases_have_stored) {
  const timer_name attempt = timers::step_attempt{{0x12, 0x34, 0x56}};
  BOOST_TEST(attempt.stored() == "signet:r 00000000000000120000003400000056" + std::string(24, '0'));
  BOOST_TEST((timer_name{attempt.stored()}.step() == step_id{0x12, 0x34, 0x56}));
  BOOST_TEST(attempt.origin_key() == "!s" + attempt.stored().substr(7));
  BOOST_TEST(
      timer_name{"signet:deadline of the call for which a suspended handler waits  "}.is<timers::wait_deadline>());
  BOOST_TEST(timer_name{"signet:call"}.is<timers::program_deadline>());
  BOOST_TEST(timer_name{attempt.stored().substr(0, bots::timer_name_bytes_max)}.is<timers::of_program>());
  BOOST_TEST(!timer_name{std::string(bots::timer_name_bytes_max + 1, 'a')}.is_valid());
}

BOOST_AUTO_TEST_CASE(a_wait_is_stored_as_earlier_releases_read_it) {
  const blocking_wait wait{wall_ms{5}, 7, {{"Paid"}, {"bank"}}, {"/cart/1", "bank/account/2"}};
  const auto timer = encode_wait(wait);
  BOOST_TEST(as_text(timer.payload) == "?type Paid\n?from bank\n?wait 7\n/cart/1\nbank/account/2");
  BOOST_TEST((encode_wait(decode_wait(timer.due, timer.payload)) == timer));
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace signet::testing
