#pragma once
// PROOFS for attached clients: from a request to the document that answers it. A request names the entry, so nothing is searched; it
// costs that entry, at most 511 log records beside the two paths, and what stored_tree remembers of them.

#include "messages/envelope/tree_heads.hpp"
#include "messages/proofs.hpp"
#include "storage/seals/stored_tree.hpp"

#include <expected>

namespace signet::storage {

/// For its author and its recipient. Who is neither gets the answer, and costs the work, of a message that is not there.
std::expected<seal, proof_problem> find_seal(const read_txn& txn, stored_tree& tree, const permalink& who, const seal_request& request);

std::expected<consistency_proof, proof_problem> find_consistency_proof(const read_txn& txn, stored_tree& tree, const consistency_request& request);

} // namespace signet::storage
