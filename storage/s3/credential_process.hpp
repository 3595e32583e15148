#pragma once
// credential_process: a program of the operator that prints temporary credentials as JSON.

#include "storage/s3/access.hpp"

#include <vector>

namespace signet::storage::s3 {

/// Splits at blanks, with the quotes and backslashes of a POSIX shell and without any expansion. Empty if a quote is
/// not closed.
std::vector<std::string> split_words(std::string_view line);
/// Thread-safe. The credentials are reused for half of their lifetime, and for the rest of it while the program fails.
/// `source` names the program in errors.
result<credentials> run_credential_process(const std::string& command, const std::string& source);

} // namespace signet::storage::s3
