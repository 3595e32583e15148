#include "messages/envelope/tree_heads.hpp"

#include <algorithm>

namespace signet {

status verify(const tree_head& head, const std::optional<sealing_key_claim>& vouched, std::span<const public_key> trusted) {
  if (!verify(head))
    return fail(ec::bad_signature, "of the tree head");
  const auto is_trusted = [&](const public_key& key) { return std::find(trusted.begin(), trusted.end(), key) != trusted.end(); };
  if (is_trusted(head.key))
    return {};
  if (vouched && vouched->key == head.key && is_trusted(vouched->node) && verify(*vouched, head.cluster))
    return {};
  return fail(ec::not_authorized, "the tree head is signed by " + head.key.hex() + ", which is not a trusted key");
}

status verify(const consistency_proof& what, const std::optional<tree_head>& kept, std::span<const public_key> trusted) {
  if (auto good = verify(what.head, what.vouched, trusted); !good)
    return good;
  if (what.old_size != (kept ? kept->size : 0))
    return fail(ec::malformed, "it starts from a tree head of size " + std::to_string(what.old_size) + ", not from the saved one");
  if (kept && kept->cluster != what.head.cluster)
    return fail(ec::malformed, "the saved tree head belongs to cluster " + kept->cluster.hex());
  if (!log_tree::is_consistent<event_log_tree>(what.old_size, kept ? kept->root : digest{}, what.head.size, what.head.root, what.path))
    return fail(ec::malformed, "this tree head does not extend the saved one; keep both as evidence of two conflicting histories");
  return {};
}

} // namespace signet
