#include "messages/envelope/saved_text.hpp"

#include <boost/test/unit_test.hpp>

using namespace signet;
using namespace std::string_literals;

namespace {

/// `locked_with` is taken byte for byte, as release 0.1.0 did.
bool opens(const std::string& locked_with, const std::string& file) {
  const auto lock =
      operator_key::from_text(as_bytes(locked_with))->lock(data_key::generate(system_random()), system_random());
  return operator_key_in(as_bytes(file))->unlock(lock.value()).has_value();
}

} // namespace

BOOST_AUTO_TEST_SUITE(saved_text)

BOOST_AUTO_TEST_CASE(what_a_file_has_locked_byte_for_byte_opens_with_it_and_with_its_words) {
  BOOST_TEST(opens("gr\xFC\xDF dich \r\n", "gr\xFC\xDF dich \r\n"));
  BOOST_TEST(opens("long words\r\n", "long words"));
  BOOST_TEST(opens("\xFF\xFEw\0o\0r\0d\0s\0\r\0\n\0"s, "words\n"));
}

BOOST_AUTO_TEST_CASE(a_key_file_stays_one_when_an_editor_saves_it) {
  const auto key = "signet-key-v1 " + std::string(64, 'a'), saved = "\xEF\xBB\xBF" + key + "\r\n";
  BOOST_TEST(opens(key, saved));
  BOOST_TEST(opens(saved, saved)); // it was taken for a passphrase
  BOOST_TEST(!opens(key, "signet-key-v1 " + std::string(64, 'b')));
}

BOOST_AUTO_TEST_SUITE_END()
