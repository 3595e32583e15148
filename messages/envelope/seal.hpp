#pragma once
// SEALS: what proves offline, with public keys alone, that a cluster has accepted a message.
//
//   message ─ batch path ─ root that its author has signed ─ leaf of the log ─ path ─ root that the cluster has signed
//
// The tree over the event log has the shape of RFC 6962; leaf i is record i + 1. The leaf of a record with a batch names, beside
// the record's hash, the author's key and signature and which messages were accepted. It need not name the batch's root: under one
// key, which is not of small order, one signature verifies for one content only. So a leaf costs no hashing of messages,
// and a seal shows nothing of the other messages in the batch.

#include "messages/envelope/keys.hpp"
#include "messages/envelope/log_tree.hpp"

#include <span>
#include <vector>

namespace signet {

struct event_log_tree {
  using digest = signet::digest;
  static digest node(const digest& left, const digest& right);
  /// Of a record without a batch: its hash alone.
  static digest leaf(const digest& record);
  /// `accepted`: see seal::accepted.
  static digest leaf(const digest& record, const public_key& signer, const signature& proof, bytes_view accepted);
};

/// What the cluster has signed: records 1 to `size`.
struct tree_head {
  cluster_id cluster;
  std::uint64_t size = 0;
  digest root;
  wall_ms time{};  ///< of who signed; below that of the head before only when a wrong clock was set right
  public_key key;  ///< a sealing key
  signature proof;
  bool operator==(const tree_head&) const = default;
};
/// Fills key and proof.
void sign(tree_head& head, const signing_key& key);
[[nodiscard]] bool verify(const tree_head& head);

/// A node and a sealing key, each under its own signature, say that they belong together.
struct sealing_key_claim {
  public_key key, node;
  signature by_key, by_node;
  bool operator==(const sealing_key_claim&) const = default;
};
sealing_key_claim claim_sealing_key(const cluster_id& cluster, const signing_key& key, const signing_key& node);
[[nodiscard]] bool verify(const sealing_key_claim& claim, const cluster_id& cluster);

struct seal {
  signet::link message;
  // What its author has signed.
  std::uint32_t leaf = 0, leaf_count = 0;  ///< of the batch
  std::vector<digest> batch_path;
  public_key signer;
  signature proof;
  // Where it stands.
  log_index index{};
  digest record;   ///< hash of that record
  bytes accepted;  ///< leaves of the batch that were: number of ranges u16 ‖ ranges × { first u16 ‖ count u16 }
  std::vector<digest> path;
  // What the cluster has signed.
  tree_head head;
  std::optional<sealing_key_claim> vouched;  ///< for whom it is enough to know the node
  bool operator==(const seal&) const = default;
};

/// `trusted`: sealing keys, or node keys if `vouched` is there. Errors: malformed (it does not fit together; the sentence says
/// where), bad_signature, not_authorized (nobody whom we trust has signed it).
status verify(const seal& what, std::span<const public_key> trusted);

} // namespace signet
