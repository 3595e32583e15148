#pragma once
// Credentials from a profile in the files of the AWS command line. No error quotes a value, because it may be secret.

#include "storage/s3/access.hpp"

namespace signet::storage::s3 {

/// Whether the text can be part of a header line.
bool is_one_word(std::string_view text);
/// `source` names them in the error.
result<credentials> check_credentials(credentials found, const std::string& source);

/// The keys of the section [PROFILE] or [profile PROFILE], in lower case.
variables parse_profile(std::string_view text, const std::string& profile);
bool has_credentials(const std::string& file, const std::string& profile);
/// It may run the profile's credential_process.
result<credentials> read_credentials(const std::string& file, const std::string& profile);

} // namespace signet::storage::s3
