#include "messages/bytes.hpp"
#include "messages/util/base64.hpp"

#include <boost/test/unit_test.hpp>

using namespace signet;

BOOST_AUTO_TEST_SUITE(text_forms_of_bytes)

BOOST_AUTO_TEST_CASE(any_length_survives_each_form) {
  for (bytes raw; raw.size() < 8; raw.push_back(static_cast<std::uint8_t>(0xFB + raw.size()))) {
    BOOST_TEST((from_hex(to_hex(raw)) == raw));
    BOOST_TEST((from_base64url(to_base64url(raw)) == raw));
    BOOST_TEST((from_base64(to_base64(raw)) == raw));
  }
  const bytes raw{0xFB, 0xFF};
  BOOST_TEST(to_hex(raw) + " " + to_base64url(raw) + " " + to_base64(raw) == "fbff -_8 +/8=");
  BOOST_TEST((from_hex("FbfF") == raw));
  for (const auto* text : {"+/8=", "+/8", "-_8=", "-_8"})
    BOOST_TEST((from_base64(text) == raw), text);
}

BOOST_AUTO_TEST_CASE(bytes_have_only_one_text_in_base64url) {
  int digits = 0, hex_digits = 0;
  for (int code = 0; code < 256; ++code) {
    digits += from_base64url(std::string{"AAA"} + static_cast<char>(code)) ? 1 : 0;
    hex_digits += from_hex(std::string{"0"} + static_cast<char>(code)) ? 1 : 0;
  }
  BOOST_TEST(digits == 64);
  BOOST_TEST(hex_digits == 22);
  for (const auto* text : {"A", "AAAAA", "AB", "AAB", "AA==", "AA\n", " AAA"})
    BOOST_TEST(!from_base64url(text).has_value(), text);
  for (const auto* text : {"0", "000", "00 ", "00  ", "0x00"})
    BOOST_TEST(!from_hex(text).has_value(), text);
}

BOOST_AUTO_TEST_SUITE_END()
