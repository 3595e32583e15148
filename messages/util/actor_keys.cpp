#include "messages/util/actor_keys.hpp"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <optional>
#include <utility>

namespace signet {
namespace {

/// As bots::typed_key encodes it.
std::string key_part_of(std::integral auto number) {
  constexpr std::size_t width = 20;
  const auto digits = std::to_string(static_cast<std::uint64_t>(number));
  return (std::cmp_less(number, 0) ? "-" : "") + std::string(width - digits.size(), '0') + digits;
}

/// A part of a key that is the encoding of a number, in decimal digits. Nothing: it is a text.
std::optional<std::string> number_in_key(std::string_view part) {
  const auto digits = part.substr(part.starts_with('-') ? 1 : 0);
  std::uint64_t bits = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), bits);
  if (part == key_part_of(bits))
    return std::to_string(bits);
  const auto with_sign = static_cast<std::int64_t>(bits);
  return part == key_part_of(with_sign) ? std::optional{std::to_string(with_sign)} : std::nullopt;
}

/// Appends the encoding of the number at `at`, and returns its end. Null: there is none of this type.
template <class Number>
const char* encode_number(const char* at, const char* end, std::string& to) {
  Number whole = 0;
  const auto read = std::from_chars(at, end, whole);
  if (read.ec != std::errc{})
    return nullptr;
  to += key_part_of(whole);
  return read.ptr;
}

} // namespace

std::string readable_key(std::string_view encoded) {
  std::string out;
  for (std::size_t at = 0, end = 0; at <= encoded.size(); at = end + 1) {
    end = std::min(encoded.find_first_of("\t/", at), encoded.size());
    const auto part = encoded.substr(at, end - at);
    if (const auto whole = number_in_key(part))
      out += "#" + *whole;
    else
      for (const char c : part.substr(0, part.find('\x1F'))) // this marks a text of twenty digits
        out.append(c == ',' || c == '#' || c == '\\' ? "\\" : "").push_back(c);
    out += end == encoded.size() ? "" : encoded[end] == '/' ? "/" : ",";
  }
  return out;
}

std::string encoded_key(std::string_view readable) {
  std::string out;
  for (const char *at = readable.data(), *end = at + readable.size(); at < end; ++at) {
    const auto encode = at + 1 < end && at[1] == '-' ? encode_number<std::int64_t> : encode_number<std::uint64_t>;
    if (const auto* after = *at == '#' ? encode(at + 1, end, out) : nullptr)
      at = after - 1;
    else
      out += *at == '\\' && at + 1 < end ? *++at : *at == ',' ? '\t' : *at;
  }
  return out;
}

bool matches_search(std::string_view readable, std::string_view text) {
  std::string unescaped;
  for (std::size_t at = 0; at < readable.size(); ++at)
    unescaped += readable[at] == '\\' && at + 1 < readable.size() ? readable[++at] : readable[at];
  return readable.contains(text) || unescaped.contains(text);
}

} // namespace signet
