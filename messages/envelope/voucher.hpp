#pragma once
// Vouchers: a node says that another key is that of a node of its cluster, so a client that knows one knows all.
//
//   by 32 · key 32 · ends u64 ms · signature 64        text: base64url without padding
// The signature is by `by`, label voucher, over cluster id · key · ends.
#include "messages/envelope/keys.hpp"

namespace signet {

/// User properties. In CONNECT: the node keys that the client trusts, in hex, with commas. In the challenge: the
/// voucher of one of them for this node. In CONNACK: this node's for each other one.
inline constexpr std::string_view known_nodes_property = "known-nodes", voucher_property = "voucher",
                                  member_property = "member";

struct voucher {
  public_key by, key;
  wall_ms ends{};
  signature proof;
  bool operator==(const voucher&) const = default;
};

voucher make_voucher(const signing_key& by, const cluster_id& cluster, const public_key& key, wall_ms ends);
/// Signed, and not over. Whether `by` is trusted is for the caller to check.
[[nodiscard]] bool verify(const voucher& what, const cluster_id& cluster, wall_ms now);
std::string to_text(const voucher& what);
std::optional<voucher> parse_voucher(std::string_view text);

} // namespace signet
