#pragma once
// Fields of a JSON object that somebody else has written: for the files that read one, and nobody else. What is missing or of
// another kind is thrown as wrong_field, and caught where the object came in.

#include "messages/ids.hpp"

#include <nlohmann/json.hpp>

namespace signet::json_fields {

using json = nlohmann::ordered_json;

struct wrong_field {
  const char* name;
};

inline const json& get(const json& from, const char* name) {
  const auto found = from.find(name);
  if (found == from.end())
    throw wrong_field{name};
  return *found;
}
inline const json& get_object(const json& from, const char* name) {
  const auto& out = get(from, name);
  if (!out.is_object())
    throw wrong_field{name};
  return out;
}
inline std::string_view text_of(const json& value, const char* name) {
  const auto* text = value.get_ptr<const std::string*>();
  if (!text)
    throw wrong_field{name};
  return *text;
}
inline std::string_view text(const json& from, const char* name) { return text_of(get(from, name), name); }
template <class Tag, std::size_t N>
void read(const json& from, const char* name, id<Tag, N>& out) {
  const auto found = id<Tag, N>::parse(text(from, name));
  if (!found)
    throw wrong_field{name};
  out = *found;
}
inline std::uint64_t number(const json& from, const char* name, std::uint64_t max = UINT64_MAX) {
  const auto* found = get(from, name).get_ptr<const json::number_unsigned_t*>();
  if (!found || *found > max)
    throw wrong_field{name};
  return *found;
}

} // namespace signet::json_fields
