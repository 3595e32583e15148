#include "messages/util/base64.hpp"

#include <algorithm>
#include <sodium.h>

namespace signet {

std::string to_base64(bytes_view raw) {
  constexpr int variant = sodium_base64_VARIANT_ORIGINAL;
  std::string out(sodium_base64_encoded_len(raw.size(), variant) - 1, '\0');
  sodium_bin2base64(out.data(), out.size() + 1, raw.data(), raw.size(), variant);
  return out;
}

std::optional<bytes> from_base64(std::string_view text) {
  std::string plain{text.substr(0, text.find_last_not_of('=') + 1)};
  std::ranges::replace(plain, '+', '-');
  std::ranges::replace(plain, '/', '_');
  return from_base64url(plain);
}

} // namespace signet
