#include "net/download_rules.hpp"

#include "messages/envelope/batch.hpp"

#include <algorithm>
#include <charconv>

namespace signet {
namespace {

bool is_alphanumeric_or(char c, std::string_view others) {
  return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
         others.find(c) != std::string_view::npos;
}

bool is_http_token(std::string_view text) {
  return !text.empty() && std::ranges::all_of(text, [](char c) { return is_alphanumeric_or(c, "!#$%&'*+-.^_`|~"); });
}

/// The elements that are not empty, without the white space around them. Separators within quotes do not count.
std::vector<std::string_view> split_header(std::string_view text, char separator) {
  std::vector<std::string_view> out;
  bool is_quoted = false;
  for (std::size_t at = 0, start = 0; at <= text.size(); ++at) {
    if (at < text.size() && (is_quoted || text[at] != separator)) {
      is_quoted = is_quoted != (text[at] == '"');
      continue;
    }
    const auto element = text.substr(start, at - start);
    if (const auto first = element.find_first_not_of(" \t"); first != std::string_view::npos)
      out.push_back(element.substr(first, element.find_last_not_of(" \t") + 1 - first));
    start = at + 1;
  }
  return out;
}

bool lists_etag(std::string_view header, std::string_view etag, bool accepts_weak) {
  return header == "*" || std::ranges::any_of(split_header(header, ','), [&](std::string_view each) {
           return each == etag || (accepts_weak && each.starts_with("W/") && each.substr(2) == etag);
         });
}

/// Bytes [first, end), which are empty if the range is outside the file. Nothing: the header is to be ignored, because
/// it is invalid, has another unit or asks for several ranges.
std::optional<std::pair<std::uint64_t, std::uint64_t>> read_range(std::string_view header, std::uint64_t size) {
  constexpr std::string_view unit = "bytes=";
  if (ascii_lowercase(header.substr(0, unit.size())) != unit)
    return std::nullopt;
  const auto ranges = split_header(header.substr(unit.size()), ',');
  const auto range = ranges.size() == 1 ? ranges.front() : "";
  const auto dash = range.find('-');
  if (dash == std::string_view::npos || range.size() == 1)
    return std::nullopt;
  const auto read = [](std::string_view digits, std::uint64_t& into) {
    return std::from_chars(digits.begin(), digits.end(), into).ptr == digits.end();
  };
  std::uint64_t first = UINT64_MAX, last = UINT64_MAX; // also if the number is larger
  if (!read(range.substr(0, dash), first) || !read(range.substr(dash + 1), last))
    return std::nullopt;
  if (dash == 0)
    return std::pair{size - std::min(size, last), size};
  return first <= last ? std::optional{std::pair{std::min(first, size), last < size ? last + 1 : size}} : std::nullopt;
}

bool is_media_parameter(std::string_view text) {
  const auto equals = text.find('=');
  if (equals == std::string_view::npos || !is_http_token(text.substr(0, equals)))
    return false;
  const auto content = text.substr(equals + 1);
  const auto is_quotable = [](char c) { return c >= ' ' && c <= '~' && c != '"' && c != '\\'; };
  return is_http_token(content) || (content.size() >= 2 && content.front() == '"' && content.back() == '"' &&
                                    std::all_of(content.begin() + 1, content.end() - 1, is_quotable));
}

} // namespace

std::string ascii_lowercase(std::string_view text) {
  std::string out{text};
  for (auto& c : out)
    c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  return out;
}

download_plan plan_download(const plain_request& request, std::string_view etag, std::uint64_t size) {
  using enum download_plan::kind;
  // The order is that of RFC 9110, 13.2.2. A file has no modification date, so conditions on dates are ignored, and a
  // date in If-Range never matches.
  if (!request.if_match.empty() && !lists_etag(request.if_match, etag, false))
    return {precondition_failed};
  if (lists_etag(request.if_none_match, etag, true))
    return {not_modified};
  // Content-Range cannot describe a part of an empty file.
  const bool has_range = request.method == "GET" && size > 0 && (request.if_range.empty() || request.if_range == etag);
  const auto range = has_range ? read_range(request.range, size) : std::nullopt;
  if (!range)
    return {whole, 0, size};
  return range->first < range->second ? download_plan{partial, range->first, range->second}
                                      : download_plan{not_satisfiable};
}

std::string_view origin_form(std::string_view target) {
  const auto scheme_end = target.starts_with('/') ? std::string_view::npos : target.find("://");
  if (scheme_end == std::string_view::npos)
    return target;
  return target.substr(std::min(target.find_first_of("/?", scheme_end + 3), target.size()));
}

std::string content_type_for(std::string_view media_type) {
  const auto parts = split_header(media_type, ';');
  const auto slash = parts.empty() ? std::string_view::npos : parts.front().find('/');
  if (media_type.size() > type_bytes_max || slash == std::string_view::npos ||
      !is_http_token(parts.front().substr(0, slash)) || !is_http_token(parts.front().substr(slash + 1)) ||
      !std::all_of(parts.begin() + 1, parts.end(), is_media_parameter))
    return "application/octet-stream";
  std::string out{parts.front()};
  bool needs_charset = ascii_lowercase(out).starts_with("text/");
  for (const auto parameter : std::span{parts}.subspan(1)) {
    out.append("; ").append(parameter);
    needs_charset = needs_charset && !ascii_lowercase(parameter).starts_with("charset=");
  }
  return needs_charset ? out + "; charset=utf-8" : out;
}

std::string content_disposition_for(std::string_view name) {
  constexpr std::string_view hex_digits = "0123456789ABCDEF";
  std::string fallback, encoded;
  for (const char c : name) {
    const auto octet = static_cast<unsigned char>(c);
    // Some clients decode percent signs and backslashes in the plain name.
    if (const bool is_continuation = (octet & 0xC0) == 0x80; !is_continuation)
      fallback += octet < ' ' || octet > '~' || c == '"' || c == '\\' || c == '%' ? '_' : c;
    if (is_alphanumeric_or(c, "!#$&+-.^_`|~"))
      encoded += c;
    else
      encoded += {'%', hex_digits[octet >> 4], hex_digits[octet & 15]};
  }
  return "inline; filename=\"" + fallback + "\"" + (fallback == name ? "" : "; filename*=UTF-8''" + encoded);
}

} // namespace signet
