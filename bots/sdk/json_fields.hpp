#pragma once
// Reading JSON that other people's programs have written: every refusal is a sentence that names the field, and none quotes
// a value, because values are people's messages.

#include "messages/bytes.hpp"

#include <nlohmann/json.hpp>

#include <limits>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace signet::bots {

/// Keeps the order in which fields are written: "id" stands first.
using json = nlohmann::ordered_json;

/// Strict UTF-8 (no surrogates, no overlong forms): what a JSON string can carry.
bool is_utf8(std::string_view text);
/// {"text": …} or {"base64": …}, whichever the bytes allow. Empty bytes: nothing is written.
void write_body(json& into, bytes_view body, const char* as_text = "text");

/// A JSON object of at most `bytes_max`, nested at most 64 deep (writing a value recurses). Throws std::invalid_argument.
json parse_object(std::string_view text, std::size_t bytes_max);

/// The fields of one object, taken one by one.
class json_fields {
public:
  /// `where` stands in front of every refusal. Throws std::invalid_argument if it is no object, as do all that follow.
  json_fields(const json& object, std::string where);

  /// Null: not there.
  const json* find(const char* name);
  const json& get(const char* name);
  const std::string* find_text(const char* name);
  const std::string& get_text(const char* name);
  std::optional<bool> find_bool(const char* name);
  std::optional<std::uint64_t> find_number(const char* name, std::uint64_t min = 0,
                                           std::uint64_t max = std::numeric_limits<std::uint64_t>::max());
  std::uint64_t get_number(const char* name, std::uint64_t min = 0,
                           std::uint64_t max = std::numeric_limits<std::uint64_t>::max());
  /// What write_body() has written; neither field: empty.
  bytes body(const char* as_text = "text");
  /// Hex of N bytes. "": all zero.
  template <class Id>
  std::optional<Id> find_id(const char* name) {
    const auto* text = find_text(name);
    if (!text)
      return std::nullopt;
    auto id = text->empty() ? Id{} : Id::parse(*text);
    if (!id)
      refuse(name, "is not " + std::to_string(Id::size * 2) + " hexadecimal digits");
    return id;
  }
  template <class Id>
  Id get_id(const char* name) {
    get(name);
    return *find_id<Id>(name);
  }
  /// All fields must have been asked for.
  void end() const;

  [[noreturn]] void refuse(std::string_view name, std::string_view why) const;

private:
  const json& object_;
  std::string where_;
  std::vector<const json*> asked_;  ///< those that exist
};

} // namespace signet::bots
