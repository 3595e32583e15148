#pragma once
// The client library (clients/cpp) as commands use it: its names, and the handlers that print what it reports.

#include "clients/cpp/file_transfer.hpp"
#include "tools/cli/output.hpp"

namespace signet::cli {

using namespace client_core;

/// An identity home, with the operations that print.
class home : public client_core::home {
public:
  /// --home, else SIGNET_HOME, else ~/.signet.
  static home find(const std::string& flag) { return {client_core::home::find(flag)}; }
  /// Names `who` without replacing a name for somebody else: then it uses NAME-2, NAME-3 and so on, and says so.
  /// Returns the word by which `who` is reached.
  std::string offer_alias(const std::string& name, const permalink& who) const;
};

/// The options for the node that the flags name, with errors that refer to commands and flags.
client_options options_for(const tls_trust& trust, const common_flags& common);
/// Connects as this identity of the home, to the node that the flags name.
result<std::unique_ptr<client>> connect_as(const std::string& as, const tls_trust& trust, const common_flags& common);
/// The warning_handler of all commands.
void print_warning(const std::string& text);
/// Shows its progress on a terminal. `idle` is another connection, which it keeps alive.
file_transfer make_file_transfer(const home& where, const own_identity& who, client_options options,
                                 const common_flags& common, client* idle = nullptr);

} // namespace signet::cli
