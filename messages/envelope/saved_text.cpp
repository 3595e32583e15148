#include "messages/envelope/saved_text.hpp"

#include <algorithm>
#include <optional>

#include <iconv.h>
#include <uninorm.h>
#include <unistr.h>

namespace signet {
namespace {

constexpr std::string_view utf8_mark = "\xEF\xBB\xBF";

std::optional<secret_bytes> recode(bytes_view text, const char* from, const char* to) {
  const auto recoder = ::iconv_open(to, from);
  if (recoder == reinterpret_cast<iconv_t>(-1))
    return std::nullopt;
  secret_bytes room{3 * text.size() + 1};
  auto* in = const_cast<char*>(as_text(text).data());
  auto* out = reinterpret_cast<char*>(room.span().data());
  std::size_t unread = text.size(), free = room.view().size();
  const bool good = ::iconv(recoder, &in, &unread, &out, &free) != static_cast<std::size_t>(-1);
  ::iconv_close(recoder);
  return good ? std::optional{secret_bytes::copy_of(room.view().first(room.view().size() - free))} : std::nullopt;
}

/// Null: it is none. Without a mark it shows by the zeros in Latin letters.
const char* kind_of_utf16(bytes_view saved) {
  if (is_marked_utf16(saved))
    return saved[0] == 0xFF ? "UTF-16LE" : "UTF-16BE";
  if (saved.size() < 4)
    return nullptr;
  return saved[1] == 0 && saved[3] == 0 ? "UTF-16LE" : saved[0] == 0 && saved[2] == 0 ? "UTF-16BE" : nullptr;
}

bytes_view first_line(bytes_view text) {
  return text.first(std::min({as_text(text).find('\n'), text.size(), passphrase_bytes_max}));
}

secret_bytes between(std::string_view before, bytes_view words, std::string_view behind) {
  secret_bytes out{before.size() + words.size() + behind.size()};
  auto at = out.span().begin();
  for (const auto part : {as_bytes(before), words, as_bytes(behind)})
    at = std::ranges::copy(part, at).out;
  return out;
}

} // namespace

bool is_utf8_text(bytes_view saved) {
  return ::u8_check(saved.data(), saved.size()) == nullptr && std::ranges::count(saved, 0) == 0;
}

bytes_view without_utf8_mark(bytes_view saved) {
  return saved.subspan(as_text(saved).starts_with(utf8_mark) ? utf8_mark.size() : 0);
}

secret_bytes with_composed_accents(bytes_view words) {
  secret_bytes room{3 * words.size() + 1}; // NFC never takes more
  auto size = room.view().size();
  const bool good =
      ::u8_check(words.data(), words.size()) == nullptr &&
      ::u8_normalize(UNINORM_NFC, words.data(), words.size(), room.span().data(), &size) == room.span().data();
  return secret_bytes::copy_of(good ? room.view().first(size) : words);
}

bool is_marked_utf16(bytes_view saved) {
  return as_text(saved).starts_with("\xFF\xFE") || as_text(saved).starts_with("\xFE\xFF");
}

secret_bytes as_utf8(bytes_view saved) {
  std::optional<secret_bytes> recoded;
  if (const auto* kind = kind_of_utf16(saved))
    recoded = recode(saved.first(saved.size() / 2 * 2), kind, "UTF-8");
  else if (::u8_check(saved.data(), saved.size()) != nullptr)
    recoded = recode(saved, "CP1252", "UTF-8");
  const auto text = recoded ? recoded->view() : saved;
  return secret_bytes::copy_of(without_utf8_mark(text));
}

std::string with_unix_line_ends(std::string_view text) {
  std::string out;
  out.reserve(text.size());
  const bool has_line_feeds = text.find('\n') != std::string_view::npos;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] == '\r' && !has_line_feeds)
      out += '\n';
    else if (text.substr(at, 2) != "\r\n")
      out += text[at];
  }
  return out;
}

bool needs_legacy_encoding(bytes_view saved) {
  return kind_of_utf16(saved) == nullptr && ::u8_check(saved.data(), saved.size()) != nullptr;
}

bool has_utf8_sequence(bytes_view saved) {
  for (std::size_t at = 0; at < saved.size(); ++at)
    if (::u8_mblen(saved.data() + at, saved.size() - at) > 1)
      return true;
  return false;
}

std::vector<secret_bytes> first_line_spellings(bytes_view saved) {
  const auto text =
      as_utf8(is_marked_utf16(saved) ? saved.first(std::min(saved.size(), passphrase_bytes_max)) : first_line(saved));
  const auto line = first_line(text.view());
  const auto words = with_composed_accents(line.first(as_text(line).find_last_not_of(" \t\r") + 1));
  std::vector<secret_bytes> out;
  out.push_back(secret_bytes::copy_of(words.view()));
  out.push_back(secret_bytes::copy_of(first_line(saved)));
  out.push_back(between("", words.view(), "\r"));
  for (const auto* end : {"\r", ""}) {
    out.push_back(between(utf8_mark, words.view(), end));
    if (auto wide = recode(out.back().view(), "UTF-8", "UTF-16LE"))
      out.push_back(std::move(*wide));
  }
  return out;
}

} // namespace signet
