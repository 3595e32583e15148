#pragma once
// The endpoint and the credentials, from the variables that other S3 tools use. There is no default endpoint and no
// instance metadata lookup, so the client contacts only the server that the operator has named.

#include "messages/errors.hpp"

#include <map>

namespace signet::storage::s3 {

using variables = std::map<std::string, std::string>;
/// All variables of this process.
variables process_variables();

struct credentials {
  std::string key_id, secret, session_token;
};

struct access {
  std::string scheme, host; ///< the host includes the port, if there is one
  std::string region;
  bool virtual_hosted = false; ///< BUCKET.HOST/KEY instead of HOST/BUCKET/KEY
  std::string ca_file;         ///< empty: the system's certificates
  credentials fixed;           ///< used if there is no credentials file
  std::string credentials_file, profile;

  /// Reads the file at each call, so that it can be replaced while a transfer runs.
  result<credentials> current_credentials() const;
};

/// configuration: names the variable, and never quotes a value that may be secret.
result<access> read_access(const variables& from, std::string_view bucket);

} // namespace signet::storage::s3
