#pragma once
// Text as editors and shells save it. It may be a passphrase, so it stays in guarded memory.
#include "messages/envelope/secret_bytes.hpp"

#include <string>
#include <vector>

namespace signet {

inline constexpr std::size_t passphrase_bytes_max = 1'024;

/// Whether it is valid UTF-8 without a zero byte. A secret is read only as such text, and never with as_utf8.
bool is_utf8_text(bytes_view saved);
bytes_view without_utf8_mark(bytes_view saved);
/// In Unicode's form NFC. What is not UTF-8 stays as it is.
secret_bytes with_composed_accents(bytes_view words);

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

/// Every passphrase or key line that a release up to 0.4.0 may have read from this file, or from the same words as
/// Windows saves them. They only open existing data. The first is the one that releases 0.2.0 to 0.4.0 have read.
std::vector<secret_bytes> first_line_spellings(bytes_view saved);

} // namespace signet
