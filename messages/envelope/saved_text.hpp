#pragma once
// Text as editors and shells save it. It may be a passphrase, so it stays in guarded memory.
#include "messages/envelope/operator_key.hpp"

namespace signet {

/// Whether it begins with the byte order mark of UTF-16, in which a byte 0x0a need not end a line.
bool is_marked_utf16(bytes_view saved);

/// As UTF-8 without a byte order mark: from UTF-8, UTF-16, or else Windows-1252. What is none of them stays as it is.
secret_bytes as_utf8(bytes_view saved);

/// CR LF becomes LF. So does CR, if the text has no LF at all.
std::string with_unix_line_ends(std::string_view text);

/// Whether the text is neither UTF-8 nor UTF-16, so that as_utf8 would guess Windows-1252.
bool needs_legacy_encoding(bytes_view saved);
/// Whether the text has a character beyond ASCII that is encoded in UTF-8.
bool has_utf8_sequence(bytes_view saved);

/// The key or the passphrase in the first line: the same whatever its encoding, line end, blanks behind it, and
/// composition of accents. It also opens what release 0.1.0 has locked with the bytes of this file, or with the same
/// words as Windows saves them.
result<operator_key> operator_key_in(bytes_view saved);

} // namespace signet
