#pragma once
// signet gateway add --csv. It checks every row before it changes anything. An account is saved only after its password
// has been written out, so the command can be repeated after any failure.

#include "tools/cli/gateway/gateway_options.hpp"

namespace signet::cli {

struct import_request {
  std::string csv, passwords, invitation;
  account_flags defaults;
  tls_trust trust;
};

status import_accounts(const import_request& request, const common_flags& common);

} // namespace signet::cli
