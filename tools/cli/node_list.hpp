#pragma once
// The nodes that --node or SIGNET_NODE lists, and the first connection to one of them.

#include "clients/cpp/failover_connection.hpp"
#include "tools/cli/client_library.hpp"

namespace signet::cli {

/// Sets the nodes of `into` from a comma-separated list of URLs. Returns the first one.
std::string select_nodes(std::string_view list, common_flags& into);
/// Never empty.
std::vector<std::string> node_urls(const common_flags& common);
/// Tries each node once, in order.
result<std::unique_ptr<client>> connect_to_any(const home& where, const own_identity& who,
                                               const client_options& options, const common_flags& common,
                                               const warning_handler& warn = print_warning);

/// Prints each warning once, for commands that repeat a step for as long as they run.
class warning_filter {
public:
  /// Must not outlive this object.
  warning_handler handler();
  /// Lets every warning be printed again.
  void reset() { printed_.clear(); }

private:
  std::set<std::string> printed_;
};

} // namespace signet::cli
