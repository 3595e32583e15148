#include "messages/envelope/invitation.hpp"
#include "messages/util/typed_values.hpp"

#include <boost/test/unit_test.hpp>

using namespace signet;

BOOST_AUTO_TEST_SUITE(typed_values)

BOOST_AUTO_TEST_CASE(whole_numbers_are_decimal) {
  for (const auto* text : {"30", "030", " 30 ", "+30", "30\r"})
    BOOST_TEST(read_whole_number(text).value() == 30, text);
  BOOST_TEST(read_whole_number("-7").value() == -7);
  for (const auto* text : {"", " ", "3 0", "30s", "1.000", "1,000", "+-1", "0x10", "99999999999999999999"})
    BOOST_TEST(!read_whole_number(text).has_value(), text);
}

BOOST_AUTO_TEST_CASE(a_separator_that_depends_on_the_country_is_refused) {
  for (const std::string number : {"1.095", "10.000", "999.000", "1,5", "1,000", "1.000.000", "1 000"}) {
    BOOST_TEST(!read_decimal(number).has_value(), number);
    BOOST_TEST(!read_amount(number + "MB").has_value(), number);
    BOOST_TEST(!read_span(number + "s").has_value(), number);
  }
  BOOST_TEST(read_decimal("0.125").value() == 0.125);
  BOOST_TEST(read_decimal("1.1250").value() == 1.125);
  BOOST_TEST(read_decimal("1000.125").value() == 1000.125);
}

BOOST_AUTO_TEST_CASE(amounts_have_decimal_and_binary_units) {
  BOOST_TEST(read_amount("5000").value() == 5'000U);
  BOOST_TEST(read_amount("20 mb").value() == 20'000'000U);
  BOOST_TEST(read_amount("1.5GiB").value() == 3U << 29);
  for (const auto* text : {"", "0", "-1", "1.5", "nan", "inf", "MB", "5 parsecs"})
    BOOST_TEST(!read_amount(text).has_value(), text);
}

BOOST_AUTO_TEST_CASE(an_invitation_word_survives_a_word_processor) {
  for (const auto* word : {"Class\u20137b\u2013autumn", "class\u00a07b\u2014au\u00adtumn", "class 7b autumn"})
    BOOST_TEST((invitation_hash(word) == invitation_hash("class-7b-autumn")), word);
}

BOOST_AUTO_TEST_SUITE_END()
