#pragma once
// Finds the key or the passphrase in a file as people keep it.

#include "messages/envelope/operator_key.hpp"

namespace signet {

inline constexpr std::size_t key_file_bytes_max = 16'384;

/// `saved` is the content of the file `name`, or more than key_file_bytes_max of its first bytes. It is UTF-8 text
/// with either one key and any comments, or a passphrase as its only line. Trailing blanks and the composition of
/// accents are not part of a passphrase.
///
/// The key of any other file locks nothing. Every key also opens what a release up to 0.4.0 has locked with the file,
/// and calls `warn` if that lock should be replaced. A file in another encoding may need a copy in UTF-8 for that, and
/// the error says so. malformed: the file begins with a damaged key.
result<operator_key> operator_key_in(bytes_view saved, const std::string& name,
                                     const std::function<void(const std::string&)>& warn);

} // namespace signet
