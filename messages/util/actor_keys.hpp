#pragma once
// KIND/KEY as people type it, with commas between the parts of a key and # before a number, and as it is stored.

#include <string>

namespace signet {

std::string readable_key(std::string_view encoded);
std::string encoded_key(std::string_view readable);
/// Whether the text is a part of the key, with or without the backslashes of its readable form.
bool matches_search(std::string_view readable, std::string_view text);

} // namespace signet
