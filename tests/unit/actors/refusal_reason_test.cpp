#include "net/curl.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_CASE(the_reason_of_a_refusal_is_one_bounded_line_without_secrets) {
  using signet::net::reason_in;
  BOOST_TEST(reason_in("Cannot POST /hooks/s3cr3t-path\r\n", "https://a.example/hooks/s3cr3t-path") ==
             "Cannot POST /*/*-*");
  BOOST_TEST(reason_in("{\"reason\":\"Bad\x1b[2J\xff\"}", "") == "{ reason : Bad [2J }");
  BOOST_TEST(reason_in(std::string(5'000, 'x'), "").size() == 200U);
  BOOST_TEST(reason_in(" \n", "").empty());
}
