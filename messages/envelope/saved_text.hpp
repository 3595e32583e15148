#pragma once
// Text that a person has saved. It must be UTF-8, and may begin with a byte order mark.
#include "messages/bytes.hpp"
#include "messages/errors.hpp"

namespace signet {

/// Whether it is valid UTF-8 without a zero byte. Latin letters in UTF-16 are valid UTF-8 but for their zeros.
bool is_utf8_text(bytes_view saved);
bytes_view without_utf8_mark(bytes_view saved);
/// A view of the text after any byte order mark. configuration: the input `name` is not UTF-8 text.
result<std::string_view> read_utf8_text(bytes_view saved, const std::string& name);

/// CR LF becomes LF. So does CR, if the text has no LF at all.
std::string with_unix_line_ends(std::string_view text);

} // namespace signet
