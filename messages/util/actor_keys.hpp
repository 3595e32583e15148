#pragma once
// KIND/KEY as people type it, with commas between the parts of a key and # before a number, and as it is stored.

#include <string>

namespace signet {

std::string readable_key(std::string_view encoded);
std::string encoded_key(std::string_view readable);

} // namespace signet
