#pragma once
// Requests seals and consistency proofs from a node, and checks that they answer the request.

#include "clients/cpp/client.hpp"
#include "messages/envelope/tree_heads.hpp"

namespace signet::client_core {

struct refused_proof {
  std::string reason;
  std::uint64_t retry_after_ms = 0; ///< Zero means that the refusal is final.
};
/// Returns nothing for a document that is not a refusal.
using refusal_reader = std::function<std::optional<refused_proof>(std::string_view document)>;

/// Returns the document that answers `request`. A temporary refusal is retried for up to `wait`.
result<std::string> request_proof(client& node, const std::string& request, std::chrono::seconds wait,
                                  const refusal_reader& read_refusal);

status check_cluster(const tree_head& head, const cluster_id& cluster);
/// Checks that the seal is for this message and is consistent in itself. The caller decides whether to trust its key.
status check_seal(const seal& got, log_index index, const std::optional<link>& message, const cluster_id& cluster);
/// The keys of all nodes that this home has logged in to.
std::vector<public_key> pinned_keys(const home& where);

} // namespace signet::client_core
