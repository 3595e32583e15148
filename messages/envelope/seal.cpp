#include "messages/envelope/seal.hpp"

#include "messages/envelope/merkle.hpp"
#include "messages/envelope/tree_heads.hpp"

namespace signet {
namespace {

/// Whether `accepted` follows its grammar and names this leaf.
bool names(bytes_view accepted, std::uint32_t leaf) {
  if (accepted.size() < 2 || accepted.size() != 2 + 4 * std::size_t{read_u16(accepted.data())})
    return false;
  for (auto rest = accepted.subspan(2); !rest.empty(); rest = rest.subspan(4))
    if (const std::uint32_t first = read_u16(rest.data()); leaf >= first && leaf - first < read_u16(rest.data() + 2))
      return true;
  return false;
}

std::array<std::uint8_t, 8> as_u64(std::uint64_t value) { return big_endian(value); }

} // namespace

digest event_log_tree::node(const digest& left, const digest& right) { return hash(label::log_node, {left.view(), right.view()}); }
digest event_log_tree::leaf(const digest& record) { return hash(label::log_leaf, record.view()); }
digest event_log_tree::leaf(const digest& record, const public_key& signer, const signature& proof, bytes_view accepted) {
  return hash(label::log_leaf, {record.view(), signer.view(), proof.view(), accepted});
}

void sign(tree_head& head, const signing_key& key) {
  head.key = key.public_half();
  head.proof = key.sign(label::tree_head, {head.cluster.view(), as_u64(head.size), head.root.view(), as_u64(value(head.time))});
}
bool verify(const tree_head& head) {
  return verify(head.key, label::tree_head, {head.cluster.view(), as_u64(head.size), head.root.view(), as_u64(value(head.time))},
                head.proof);
}

sealing_key_claim claim_sealing_key(const cluster_id& cluster, const signing_key& key, const signing_key& node) {
  sealing_key_claim out{key.public_half(), node.public_half(), {}, {}};
  out.by_key = key.sign(label::sealing_key, {cluster.view(), out.key.view(), out.node.view()});
  out.by_node = node.sign(label::sealing_key, {cluster.view(), out.key.view(), out.node.view()});
  return out;
}
bool verify(const sealing_key_claim& claim, const cluster_id& cluster) {
  return claim.key != claim.node &&
         verify(claim.key, label::sealing_key, {cluster.view(), claim.key.view(), claim.node.view()}, claim.by_key) &&
         verify(claim.node, label::sealing_key, {cluster.view(), claim.key.view(), claim.node.view()}, claim.by_node);
}

status verify(const seal& what, std::span<const public_key> trusted) {
  const std::uint32_t chosen[] = {what.leaf};
  const link links[] = {what.message};
  const auto batch_root = merkle_rebuild(what.leaf_count, chosen, links, what.batch_path);
  if (!batch_root)
    return fail(ec::malformed, "the Merkle path within the batch is invalid");
  if (!verify(what.signer, label::batch, {batch_root->view(), as_u64(what.leaf_count)}, what.proof))
    return fail(ec::bad_signature, "of the message's author");
  if (!names(what.accepted, what.leaf))
    return fail(ec::malformed, "this message is in the log, but was not accepted");
  const auto leaf = event_log_tree::leaf(what.record, what.signer, what.proof, what.accepted);
  const auto root = log_tree::root_by_inclusion<event_log_tree>(value(what.index) - 1, what.head.size, leaf, what.path);
  if (root != what.head.root)
    return fail(ec::malformed, "the path within the log does not lead to the root of the tree head");
  return verify(what.head, what.vouched, trusted);
}

} // namespace signet
