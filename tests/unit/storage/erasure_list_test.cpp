#include "storage/backup/erasure_list.hpp"

#include <boost/test/unit_test.hpp>

using namespace signet;

namespace {

const std::string exported =
    R"({"checksum":"5b007c0be6423f94","cluster":")" + std::string(32, 'c') + R"(","erasures":[{"link":")" +
    std::string(64, 'b') + R"(","place":3,"time_ms":7,"what":"message","who":")" + std::string(64, 'a') +
    R"("}],"format":"signet-erasures-1","rollbacks":[{"since_ms":4,"time_ms":5}],"since_ms":1,"time_ms":9})";

} // namespace

BOOST_AUTO_TEST_SUITE(erasure_lists)

BOOST_AUTO_TEST_CASE(the_checksum_is_that_of_the_release_and_survives_reformatting) {
  const auto list = storage::read_erasure_list(nlohmann::json::parse(exported).dump(2));
  BOOST_TEST(storage::to_json(list.value()).dump() == exported);
}

BOOST_AUTO_TEST_CASE(a_flipped_bit_is_refused_or_changes_nothing) {
  for (std::size_t bit = 0; bit < exported.size() * 8; ++bit) {
    auto text = exported;
    text[bit / 8] = static_cast<char>(text[bit / 8] ^ 1 << bit % 8);
    if (const auto list = storage::read_erasure_list(text))
      BOOST_TEST(storage::to_json(*list).dump() == exported, text);
  }
}

BOOST_AUTO_TEST_CASE(text_after_a_nul_byte_is_not_ignored) {
  const auto list = storage::read_erasure_list(exported + '\0' + exported);
  BOOST_TEST_REQUIRE(!list.has_value());
  BOOST_TEST(list.error().context == "it contains a NUL byte");
}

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
