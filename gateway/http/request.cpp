#include "gateway/http/request.hpp"

#include "gateway/accounts/credentials.hpp"
#include "messages/util/base64.hpp"
#include "net/download_rules.hpp"

#include <charconv>

namespace signet::gateway {
namespace {

std::optional<std::string> percent_decoded(std::string_view text, bool is_query) {
  std::string out;
  while (!text.empty()) {
    const bool is_escape = text.front() == '%';
    const auto octet = is_escape ? from_hex(text.substr(1, 2)) : std::nullopt;
    if (is_escape && (!octet || octet->size() != 1))
      return std::nullopt;
    out += is_escape ? static_cast<char>(octet->front()) : is_query && text.front() == '+' ? ' ' : text.front();
    text.remove_prefix(is_escape ? 3 : 1);
  }
  return out;
}

/// Removes the text up to and including the first separator, and returns it without the separator.
std::string_view take_until(std::string_view& text, char separator) {
  const auto out = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(text.size(), out.size() + 1));
  return out;
}

std::string value_in(const std::map<std::string, std::string>& fields, const std::string& name) {
  const auto found = fields.find(name);
  return found == fields.end() ? std::string{} : found->second;
}

struct media_rank {
  double weight = 0;
  int specificity = -1, earliness = 0;
  auto operator<=>(const media_rank&) const = default;
};

/// The most specific range that matches decides (RFC 9110, section 12.5.1).
media_rank rank_media_type(std::string_view accept, std::string_view type) {
  std::string plain; // without white space and quoted strings, which may contain separators
  for (bool is_quoted = false, is_escaped = false; const char each : ascii_lowercase(accept)) {
    is_quoted = is_quoted != (each == '"' && !is_escaped);
    is_escaped = is_quoted && !is_escaped && each == '\\';
    if (!is_quoted && each != ' ' && each != '\t')
      plain += each;
  }
  const std::array<std::string, 3> ranges{"*/*", std::string{type.substr(0, type.find('/'))} + "/*", std::string{type}};
  media_rank out;
  for (std::string_view rest = plain; !rest.empty();) {
    auto element = take_until(rest, ',');
    const auto* const range = std::ranges::find(ranges, take_until(element, ';'));
    if (range == ranges.end() || range - ranges.begin() <= out.specificity)
      continue;
    out = {1, static_cast<int>(range - ranges.begin()), static_cast<int>(rest.size())};
    while (!element.empty())
      if (auto parameter = take_until(element, ';'); take_until(parameter, '=') == "q")
        std::from_chars(parameter.data(), parameter.data() + parameter.size(), out.weight);
  }
  return out;
}

} // namespace

bool prefers(std::string_view accept, std::string_view type, std::string_view other) {
  const auto rank = rank_media_type(accept, type);
  return rank.weight > 0 && rank > rank_media_type(accept, other);
}

bool is_valid_host(std::string_view host) {
  constexpr std::string_view punctuation = "-._~%!$&'()*+,;=:[]";
  return std::ranges::all_of(host, [&](char each) {
    return std::isalnum(static_cast<unsigned char>(each)) != 0 || punctuation.find(each) != std::string_view::npos;
  });
}

std::string http_request::header(const std::string& name) const { return value_in(headers, name); }
std::string http_request::parameter(const std::string& name) const { return value_in(query, name); }

result<std::uint32_t> http_request::number(const std::string& name, std::uint32_t max, std::uint32_t if_absent) const {
  if (!query.contains(name))
    return if_absent;
  const auto& text = query.at(name);
  std::uint32_t out = 0;
  const auto [end, problem] = std::from_chars(text.data(), text.data() + text.size(), out);
  const std::string_view unit{end, text.data() + text.size()};
  if (problem != std::errc{} || out > max || (!unit.empty() && unit != "s"))
    return fail(ec::configuration,
                "the parameter " + name + " must be a whole number of at most " + std::to_string(max));
  return out;
}

status http_request::allow_parameters(std::initializer_list<std::string_view> names) const {
  for (const auto& [name, text] : query) {
    if (std::ranges::count(names, name) > 0)
      continue;
    std::string known;
    for (const auto each : names)
      known.append(known.empty() ? "" : ", ").append(each);
    return fail(ec::configuration, "unknown parameter \"" + name.substr(0, 64) + "\"; this request takes " +
                                       (known.empty() ? "none" : known));
  }
  return {};
}

status parse_target(std::string_view target, http_request& into) {
  const auto invalid = fail(
      ec::malformed, "the URL is not valid; it must start with /, and % must be followed by two hexadecimal digits");
  auto query = origin_form(target);
  auto path = take_until(query, '?');
  if (!path.starts_with('/'))
    return invalid;
  for (path.remove_prefix(1); !path.empty();) {
    auto segment = percent_decoded(take_until(path, '/'), false);
    if (!segment)
      return invalid;
    into.path.push_back(std::move(*segment));
  }
  into.raw_query = query;
  const bool is_for_hook = !into.path.empty() && into.path.front() == "hooks"; // its provider decides what a query is
  while (!query.empty() && !is_for_hook) {
    auto field = take_until(query, '&');
    const auto name = percent_decoded(take_until(field, '='), true), text = percent_decoded(field, true);
    if (!name || !text)
      return invalid;
    if (!name->empty() && !into.query.emplace(*name, *text).second)
      return fail(ec::malformed, "a parameter is repeated; give each only once");
  }
  return {};
}

std::optional<basic_credentials> parse_basic_credentials(std::string_view authorization) {
  if (ascii_lowercase(take_until(authorization, ' ')) != "basic")
    return std::nullopt;
  authorization.remove_prefix(std::min(authorization.size(), authorization.find_first_not_of(' ')));
  const auto decoded = from_base64(authorization);
  if (!decoded || as_text(*decoded).find(':') == std::string_view::npos)
    return std::nullopt;
  auto rest = as_text(*decoded);
  const auto user = take_until(rest, ':');
  return basic_credentials{std::string{user}, std::string{rest}};
}

result<std::string> parse_idempotency_key(std::string_view header) {
  constexpr std::size_t key_bytes_max = 255;
  if (header.size() >= 2 && header.front() == '"' && header.back() == '"')
    header = header.substr(1, header.size() - 2);
  if (header.empty() || header.size() > key_bytes_max)
    return fail(ec::configuration, "an Idempotency-Key must have 1 to 255 bytes");
  return std::string{header};
}

} // namespace signet::gateway
