#include "json_fields.hpp"

#include <algorithm>
#include <array>

namespace signet::bots {
namespace {

constexpr int nesting_max = 64, names_max = 2'048, values_max = 100'000;

/// The parser would round such a number. `text` begins with it.
bool is_oversized_integer(std::string_view text) {
  const auto number = text.substr(0, text.find_first_not_of("-+.eE0123456789"));
  if (number.size() < 20 || number.find_first_of(".eE") != std::string_view::npos)
    return false;
  const std::string_view limit = number.front() == '-' ? "-9223372036854775808" : "18446744073709551615";
  return number.size() > limit.size() || number > limit;
}

/// What would cost too much to parse, looked at before: a million brackets overflow the stack, names of an object are compared
/// with one another, and each value takes far more memory than text.
std::optional<std::string> find_excess_shape(std::string_view text) {
  std::array<int, nesting_max + 1> names{};  // of the objects around `i`
  int depth = 0, values = 0;
  bool quoted = false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (quoted) {
      if (c == '\\')
        ++i;
      else if (c == '"')
        quoted = false;
    } else if (c == '"') {
      quoted = true;
    } else if (c == '{' || c == '[') {
      if (++depth > nesting_max)
        return "nested deeper than " + std::to_string(nesting_max);
      names[static_cast<std::size_t>(depth)] = 0;
    } else if (c == '}' || c == ']') {
      depth = std::max(depth - 1, 0);
    } else if (c == ':' && ++names[static_cast<std::size_t>(depth)] > names_max) {
      return "an object with more than " + std::to_string(names_max) + " names";
    } else if (c == ',' && ++values > values_max) {
      return "more than " + std::to_string(values_max) + " values";
    } else if ((c == '-' || (c >= '0' && c <= '9')) && i > 0 && std::string_view{":,[ \t\r\n"}.find(text[i - 1]) != std::string_view::npos &&
               is_oversized_integer(text.substr(i))) {
      return "a whole number that does not fit 64 bits; keep it as text";
    }
  }
  return std::nullopt;
}

/// Bytes of the character that begins at `at`; 0: none does.
std::size_t character_size(std::string_view text, std::size_t at) {
  const auto byte = [&](std::size_t i) -> unsigned {
    return at + i < text.size() ? static_cast<unsigned char>(text[at + i]) : 0;
  };
  const auto follows = [&](std::size_t i) { return (byte(i) & 0xC0) == 0x80; };
  const unsigned first = byte(0);
  if (first < 0x80)
    return 1;
  if (first >= 0xC2 && first <= 0xDF)
    return follows(1) ? 2 : 0;
  if (first >= 0xE0 && first <= 0xEF) {
    const bool overlong = first == 0xE0 && byte(1) < 0xA0, surrogate = first == 0xED && byte(1) > 0x9F;
    return follows(1) && follows(2) && !overlong && !surrogate ? 3 : 0;
  }
  if (first >= 0xF0 && first <= 0xF4) {
    const bool overlong = first == 0xF0 && byte(1) < 0x90, beyond = first == 0xF4 && byte(1) > 0x8F;
    return follows(1) && follows(2) && follows(3) && !overlong && !beyond ? 4 : 0;
  }
  return 0;
}

} // namespace

bool is_utf8(std::string_view text) {
  for (std::size_t at = 0; at < text.size();) {
    const auto size = character_size(text, at);
    if (size == 0)
      return false;
    at += size;
  }
  return true;
}

void write_body(json& into, bytes_view body, const char* as_text) {
  if (body.empty())
    return;
  // A control character takes six bytes as JSON; with them a turn of allowed size could outgrow its line.
  const auto is_control = [](std::uint8_t c) { return c < 0x20 && c != '\t' && c != '\n' && c != '\r'; };
  if (std::none_of(body.begin(), body.end(), is_control) && is_utf8(signet::as_text(body)))
    into[as_text] = signet::as_text(body);
  else
    into["base64"] = to_base64url(body);
}

json parse_object(std::string_view text, std::size_t bytes_max) {
  if (text.size() > bytes_max)
    throw std::invalid_argument{"longer than " + std::to_string(bytes_max) + " bytes"};
  if (auto excess = find_excess_shape(text))
    throw std::invalid_argument{std::move(*excess)};
  try {
    auto value = json::parse(text);
    if (!value.is_object())
      throw std::invalid_argument{"a JSON value, but no object"};
    return value;
  } catch (const json::parse_error& wrong) {  // its own text quotes the line
    throw std::invalid_argument{"no JSON: wrong at byte " + std::to_string(wrong.byte)};
  } catch (const json::exception&) {
    throw std::invalid_argument{"no JSON: a number out of range"};
  }
}

json_fields::json_fields(const json& object, std::string where) : object_{object}, where_{std::move(where)} {
  if (!object.is_object())
    throw std::invalid_argument{where_ + " is no object"};
  asked_.reserve(object.size());
}

const json* json_fields::find(const char* name) {
  const std::string_view wanted{name};
  for (const auto& [key, value] : object_.get_ref<const json::object_t&>())
    if (key == wanted)
      return asked_.emplace_back(&value);
  return nullptr;
}

const json& json_fields::get(const char* name) {
  const auto* found = find(name);
  if (!found)
    refuse(name, "is missing");
  return *found;
}

const std::string* json_fields::find_text(const char* name) {
  const auto* found = find(name);
  if (found && !found->is_string())
    refuse(name, "is no text");
  return found ? &found->get_ref<const std::string&>() : nullptr;
}

const std::string& json_fields::get_text(const char* name) {
  get(name);
  return *find_text(name);
}

std::optional<bool> json_fields::find_bool(const char* name) {
  const auto* found = find(name);
  if (found && !found->is_boolean())
    refuse(name, "is neither true nor false");
  return found ? std::optional{found->get<bool>()} : std::nullopt;
}

std::optional<std::uint64_t> json_fields::find_number(const char* name, std::uint64_t min, std::uint64_t max) {
  const auto* found = find(name);
  if (!found)
    return std::nullopt;
  if (!found->is_number_unsigned())
    refuse(name, "is no whole number from 0 up, written without point or exponent");
  const auto number = found->get<std::uint64_t>();
  if (number < min || number > max)
    refuse(name, "is not in [" + std::to_string(min) + ", " + std::to_string(max) + "]");
  return number;
}

std::uint64_t json_fields::get_number(const char* name, std::uint64_t min, std::uint64_t max) {
  get(name);
  return *find_number(name, min, max);
}

bytes json_fields::body(const char* as_text) {
  const auto* text = find_text(as_text);
  const auto* encoded = find_text("base64");
  if (text && encoded)
    refuse("base64", "stands beside \"" + std::string{as_text} + "\": one of them says what the bytes are");
  if (text)
    return to_bytes(as_bytes(*text));
  if (!encoded)
    return {};
  auto raw = from_base64url(*encoded);
  if (!raw)
    refuse("base64", "is not base64url without padding");
  return *std::move(raw);
}

void json_fields::end() const {
  for (const auto& [key, value] : object_.get_ref<const json::object_t&>())
    if (std::ranges::find(asked_, &value) == asked_.end())
      refuse(std::string_view{key}.substr(0, 64), "is not known here");
}

void json_fields::refuse(std::string_view name, std::string_view why) const {
  throw std::invalid_argument{where_ + ": \"" + std::string{name} + "\" " + std::string{why}};
}

} // namespace signet::bots
