#pragma once
// Both sides of the exchange of link keys (join_protocol.hpp). They report their progress on standard error.

#include "tools/cli/setup/join_protocol.hpp"

#include <filesystem>

namespace signet::cli {

struct invitation_round {
  std::filesystem::path file;
  join_answer offer; ///< its config gets the keys of the nodes
  std::vector<join_token> tokens;
  std::chrono::seconds lifetime{};
  std::string before; ///< the text of the file when the round began
};

/// Returns when every node has stored the complete file. It writes the file here once all have entered, and not before.
status admit_nodes(const descriptor& listener, const signing_key& as, invitation_round round);
/// Waits until all nodes have entered, and passes the answer to `store`. It gives up if the inviter is unreachable for
/// `timeout`.
status enter_cluster(const join_token& token, const signing_key& link_key, std::chrono::seconds timeout,
                     const std::function<status(const join_answer&)>& store);

} // namespace signet::cli
