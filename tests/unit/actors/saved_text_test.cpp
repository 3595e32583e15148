#include "messages/envelope/key_file.hpp"

#include <boost/test/unit_test.hpp>

using namespace signet;
using namespace std::string_literals;

namespace {

const auto key_line = "signet-key-v1 " + std::string(64, 'a'), other_key_line = "signet-key-v1 " + std::string(64, 'b');

/// `line` is taken byte for byte, as release 0.1.0 did.
std::string lock_with_line(const std::string& line) {
  return operator_key::from_text(as_bytes(line))->lock(data_key::generate(system_random()), system_random()).value();
}

operator_key key_of_file(const std::string& file, std::string* warned = nullptr) {
  return operator_key_in(as_bytes(file), "my.key",
                         [=](const std::string& text) {
                           if (warned != nullptr)
                             *warned = text;
                         })
      .value();
}

bool opens(const std::string& locked_with, const std::string& file) {
  return key_of_file(file).unlock(lock_with_line(locked_with)).has_value();
}

} // namespace

BOOST_AUTO_TEST_SUITE(saved_text)

BOOST_AUTO_TEST_CASE(what_a_file_has_locked_byte_for_byte_opens_with_it) {
  for (const auto& file : {"gr\xFC\xDF dich \r\n"s, "long words\r\n"s, "\xFF\xFEw\0o\0r\0d\0s\0\r\0\n\0"s})
    BOOST_TEST(opens(file, file));
}

BOOST_AUTO_TEST_CASE(what_a_converted_file_has_locked_opens_with_a_copy_in_utf8) {
  const auto lock = lock_with_line("grüß dich"); // what 0.2.0 to 0.4.0 have made of each of these files
  for (const auto& file :
       {"gr\xFC\xDF dich\r\n"s, "\xFF\xFEg\0r\0\xFC\0\xDF\0 \0d\0i\0c\0h\0\r\0\n\0"s, "gr\xFC\xDF dich\n" + key_line}) {
    const auto opened = key_of_file(file).unlock(lock);
    BOOST_REQUIRE(!opened);
    BOOST_TEST(opened.error().context.find("the same words saved as UTF-8 give the same key") != std::string::npos);
  }
  for (const auto& copy : {"\xEF\xBB\xBFgrüß dich\r\n"s, "gru\u0308ß dich \n" + key_line})
    BOOST_TEST(key_of_file(copy).unlock(lock).has_value());
}

BOOST_AUTO_TEST_CASE(a_key_file_stays_one_when_an_editor_saves_it) {
  const auto saved = "\xEF\xBB\xBF" + key_line + "\r\n";
  BOOST_TEST(opens(key_line, saved));
  BOOST_TEST(opens(saved, saved)); // it was taken for a passphrase
  BOOST_TEST(!opens(key_line, other_key_line));
}

BOOST_AUTO_TEST_CASE(a_key_is_found_among_comments_and_blanks) {
  for (const auto& file : {"# Backup key\n" + key_line, "\r\n; a\r\n// b\r\n\t " + key_line + " \r\n\r\n",
                           "# grüß\r" + key_line + "\r", "# " + other_key_line + "\n" + key_line + "  # new\n",
                           "# Backup key\n\xEF\xBB\xBF" + key_line, key_line + "\nmade in May\n"}) {
    const auto lock = key_of_file(file).lock(data_key::generate(system_random()), system_random());
    BOOST_TEST((lock && key_of_file(key_line).unlock(*lock)), file);
  }
}

BOOST_AUTO_TEST_CASE(an_unclear_file_locks_nothing_and_is_named_with_the_cause) {
  for (const auto& [file, cause] : std::initializer_list<std::pair<std::string, std::string>>{
           {"# Backup key\nlong words\n", "several lines"},
           {"long words\rmore words\r", "several lines"},
           {"# Backup key\n", "only a comment"},
           {" \n", "empty"},
           {key_line + "\n" + other_key_line, "several keys"},
           {"long words\n" + key_line, "text above its key"},
           {"KEY=" + key_line, "before the key"},
           {"# Backup key\n" + key_line.substr(0, 50), "truncated"},
           {"\xC7\xA1\x5E\x3B\xF2\xE8\x6D\x44\x71\xB9", "not UTF-8"},
           {"w\0o\0r\0d\0s\0"s, "not UTF-8"},
           {std::string(1'025, 'a'), "1024 bytes"},
           {key_line + std::string(key_file_bytes_max, '\n'), "16384 bytes"}}) {
    const auto lock = key_of_file(file).lock(data_key::generate(system_random()), system_random());
    BOOST_REQUIRE_MESSAGE(!lock, cause);
    BOOST_TEST((lock.error().context.starts_with("my.key") && lock.error().context.find(cause) != std::string::npos),
               lock.error().context);
  }
}

BOOST_AUTO_TEST_CASE(what_a_first_line_has_locked_opens_with_advice) {
  const auto lock = lock_with_line("# Backup key");
  for (const auto& file : {"# Backup key\r\n" + key_line, "# Backup key\nlong words\n"s}) {
    std::string warned;
    BOOST_TEST(key_of_file(file, &warned).unlock(lock).has_value());
    BOOST_TEST(warned.find("change-key") != std::string::npos);
  }
  BOOST_TEST(opens(std::string(1'024, 'a'), std::string(2 * key_file_bytes_max, 'a')));
}

BOOST_AUTO_TEST_SUITE_END()
