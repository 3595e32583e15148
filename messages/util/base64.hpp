#pragma once
// Base64 as other protocols use it. Signet's own formats use base64url, which is in messages/bytes.hpp.

#include "messages/bytes.hpp"

namespace signet {

/// RFC 4648 section 4, with padding.
std::string to_base64(bytes_view raw);
/// Takes either alphabet, with or without padding.
std::optional<bytes> from_base64(std::string_view text);

} // namespace signet
