#include "storage/backup/erasure_list.hpp"

#include <boost/test/unit_test.hpp>

using namespace signet;

BOOST_AUTO_TEST_SUITE(erasure_lists)

BOOST_AUTO_TEST_CASE(a_time_that_is_not_an_unsigned_integer_is_refused) {
  const auto read_with = [](const std::string& time) {
    return storage::read_erasure_list(R"({"format": "signet-erasures-1", "cluster": ")" + std::string(32, 'c') +
                                      R"(", "since_ms": 0, "time_ms": 9, "erasures": [{"what": "inbox", "who": ")" +
                                      std::string(64, 'a') + R"(", "place": 1, "time_ms": )" + time + "}]}");
  };
  BOOST_TEST(value(read_with("7").value().erasures.at(0).time) == 7U);
  for (const auto* time : {"-1", "1.5", "1e25", "18446744073709551616", "\"7\""}) {
    const auto list = read_with(time);
    BOOST_TEST_REQUIRE(!list.has_value(), time);
    BOOST_TEST(list.error().context == "the field time_ms is not an unsigned 64-bit integer");
  }
}

BOOST_AUTO_TEST_SUITE_END()
