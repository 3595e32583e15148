#include "messages/envelope/key_file.hpp"

#include "messages/envelope/saved_text.hpp"

#include <algorithm>
#include <uninorm.h>
#include <unistr.h>

namespace signet {
namespace {

constexpr std::string_view key_mark = "signet-key-v1";
constexpr std::size_t passphrase_bytes_max = 1'024;

/// In Unicode's form NFC. What is not UTF-8 stays as it is.
secret_bytes with_composed_accents(bytes_view words) {
  secret_bytes room{3 * words.size() + 1}; // NFC never takes more
  auto size = room.view().size();
  const bool good =
      ::u8_check(words.data(), words.size()) == nullptr &&
      ::u8_normalize(UNINORM_NFC, words.data(), words.size(), room.span().data(), &size) == room.span().data();
  return secret_bytes::copy_of(good ? room.view().first(size) : words);
}

/// Stored data: 0.1.0 has taken these bytes of any file for the passphrase.
bytes_view raw_first_line(bytes_view saved) {
  return saved.first(std::min({as_text(saved).find('\n'), saved.size(), passphrase_bytes_max}));
}

/// Stored data: 0.2.0 to 0.4.0 have taken this text of any file for the passphrase or the key. They converted UTF-16
/// and Windows-1252 first, so a copy of such a file in UTF-8 gives the same text.
secret_bytes trimmed_first_line(bytes_view saved) {
  const auto line = without_utf8_mark(raw_first_line(saved));
  return with_composed_accents(line.first(as_text(line).find_last_not_of(" \t\r") + 1));
}

std::string_view without_indent(std::string_view line) {
  return line.substr(std::min(line.size(), line.find_first_not_of(" \t")));
}

std::string_view without_trailing_blanks(std::string_view line) {
  return line.substr(0, line.find_last_not_of(" \t") + 1);
}

/// The lines that are not blank, without their trailing blanks.
std::vector<std::string_view> filled_lines_of(bytes_view saved) {
  std::vector<std::string_view> out;
  for (auto rest = as_text(saved); !rest.empty();) {
    const auto line = rest.substr(0, rest.find_first_of("\r\n"));
    rest.remove_prefix(std::min(rest.size(), line.size() + 1));
    // Concatenated files have a byte order mark on a later line.
    if (const auto text = without_trailing_blanks(as_text(without_utf8_mark(as_bytes(line)))); !text.empty())
      out.push_back(text);
  }
  return out;
}

bool is_key_line(std::string_view line) { return without_indent(line).starts_with(key_mark); }

bool is_comment_line(std::string_view line) {
  const auto text = without_indent(line);
  return text.starts_with('#') || text.starts_with(';') || text.starts_with("//");
}

result<operator_key> read_key_line(const std::vector<std::string_view>& lines) {
  if (std::ranges::count_if(lines, is_key_line) > 1)
    return fail(ec::configuration, "has several keys");
  const auto line = *std::ranges::find_if_not(lines, is_comment_line);
  if (!is_key_line(line))
    return fail(ec::configuration, "has text above its key that is not a # comment");
  const auto text = without_trailing_blanks(without_indent(line.substr(0, line.find('#'))));
  auto key = operator_key::from_text(as_bytes(text));
  return key ? std::move(key) : fail(ec::configuration, "has a key that is truncated or modified");
}

result<operator_key> read_passphrase_line(const std::vector<std::string_view>& lines) {
  if (lines.empty())
    return fail(ec::configuration, "is empty");
  if (lines.size() > 1)
    return fail(ec::configuration, "has several lines and no key, but a passphrase must be the only line");
  const auto line = lines.front();
  if (without_indent(line).starts_with("# "))
    return fail(ec::configuration, "has only a comment");
  if (line.find(key_mark) != std::string_view::npos)
    return fail(ec::configuration, "has other text before the key on its line");
  if (line.size() > passphrase_bytes_max)
    return fail(ec::configuration, "has a passphrase of more than " + std::to_string(passphrase_bytes_max) + " bytes");
  return operator_key::from_text(with_composed_accents(as_bytes(line)).view());
}

/// The context of an error continues a sentence that begins with the name of the file.
result<operator_key> read_certain_key(bytes_view saved) {
  if (saved.size() > key_file_bytes_max)
    return fail(ec::configuration, "has more than " + std::to_string(key_file_bytes_max) + " bytes");
  if (!is_utf8_text(saved))
    return fail(ec::configuration, "is not UTF-8 text");
  const auto lines = filled_lines_of(saved);
  return std::ranges::any_of(lines, is_key_line) ? read_key_line(lines) : read_passphrase_line(lines);
}

std::string explain_unclear_file(const std::string& name, const std::string& problem) {
  return name + " " + problem +
         ". It encrypts nothing new, but its first line still opens what it has encrypted, so keep it unchanged for "
         "that. Next: create a key with signet encryption new-key FILE, and use that file; for an encrypted store, run "
         "signet encryption change-key";
}

std::string explain_other_encoding(const std::string& name, const std::string& problem) {
  return name + " " + problem +
         ". It encrypts nothing new, but keep it unchanged for what it still opens. Next: copy it, save it as UTF-8, "
         "and use the copy; the same words saved as UTF-8 give the same key. "
         "For UTF-16, run: (umask 077; iconv -f UTF-16 -t UTF-8 FILE >COPY). "
         "For Windows-1252 or random bytes, run: (umask 077; head -n 1 FILE | iconv -f WINDOWS-1252 -t UTF-8 >COPY)";
}

std::string explain_misread_key(const std::string& name) {
  return "this was encrypted with the first line of " + name +
         " as a passphrase, and not with the key in that file. Anybody who guesses the line can read it. Next: replace "
         "older backups with new ones; for a store, run signet encryption change-key --data DATA --key-file " +
         name + " --new-key-file " + name;
}

} // namespace

result<operator_key> operator_key_in(bytes_view saved, const std::string& name,
                                     const std::function<void(const std::string&)>& warn) {
  const auto trimmed = trimmed_first_line(saved);
  const auto first_line = trimmed.view();
  auto key = read_certain_key(saved);
  if (!key) {
    const auto explain = is_utf8_text(saved) ? explain_unclear_file : explain_other_encoding;
    const auto why = explain(name, key.error().context);
    key = operator_key::from_text(first_line);
    if (!key)
      return fail(key.error(), name + ": " + key.error().context);
    key->forbid_locking(why);
    key->on_outdated_lock([=] { warn(why); });
  } else if (key->is_key_file() && !as_text(first_line).starts_with(key_mark)) {
    key->on_outdated_lock([=] { warn(explain_misread_key(name)); });
  }
  key->also_try(first_line);
  key->also_try(raw_first_line(saved));
  return key;
}

} // namespace signet
