#include "clients/cpp/proof_requests.hpp"

#include "messages/proofs.hpp"

namespace signet::client_core {

result<std::string> request_proof(client& node, const std::string& request, std::chrono::seconds wait,
                                  const refusal_reader& read_refusal) {
  const std::string topic = "signet/v1/seal";
  if (const auto subscribed = node.subscribe({topic}); !subscribed)
    return std::unexpected(subscribed.error());
  for (const auto until = in(wait);;) {
    const auto got = node.publish(topic, to_bytes(as_bytes(request))).and_then([&](const auto&) {
      return node.next(in(node.timeout()), topic);
    });
    if (!got)
      return std::unexpected(got.error());
    if (!*got)
      return fail(ec::unknown_outcome, "the proof request timed out");
    std::string answer{as_text((*got)->payload)};
    const auto refused = read_refusal(answer);
    if (!refused)
      return answer;
    const auto pause = std::chrono::milliseconds{std::min<std::uint64_t>(refused->retry_after_ms, 60'000)};
    if (refused->reason == name(proof_problem::pruned))
      return fail(
          ec::not_found,
          "the cluster has pruned that record or tree head and can no longer prove it; an archive may contain it");
    if (pause.count() == 0)
      return fail(ec::not_found, "the node knows no such message from or to this identity (" + refused->reason + ")");
    if (in(pause) > until)
      return fail(ec::not_found, "the proof is not available yet (" + refused->reason +
                                     "); try again in a few seconds, or wait longer");
    pause_for(pause);
  }
}

status check_cluster(const tree_head& head, const cluster_id& cluster) {
  return head.cluster == cluster
             ? status{}
             : fail(ec::bad_signature, "the node answers with a tree head of another cluster, " + head.cluster.hex());
}

status check_seal(const seal& got, log_index index, const std::optional<link>& message, const cluster_id& cluster) {
  if (message && got.message != *message)
    return fail(ec::bad_signature, "the node answers with the seal of another message, " + got.message.hex());
  if (got.index != index)
    return fail(ec::bad_signature, "the node answers with the seal of a message at index " + to_string(got.index));
  if (got.head.cluster != cluster)
    return fail(ec::bad_signature, "the node answers with a seal of another cluster, " + got.head.cluster.hex());
  return verify(got, std::span{&got.head.key, 1});
}

std::vector<public_key> pinned_keys(const home& where) {
  std::vector<public_key> out;
  for (const auto& pin : where.pins())
    out.push_back(pin.node_key);
  return out;
}

} // namespace signet::client_core
