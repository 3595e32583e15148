#include "actors/gateway/relay/earlier_keys.hpp"

#include "actors/gateway/relay/monitoring.hpp"

namespace signet::gateway {
namespace {

struct lane_answer {
  std::string to{};
  std::uint64_t n = 0;
  SIGNET_JSON_FIELDS(to, n)
};

/// All lanes have the same signing key.
status report_lost(store& in, const account_config& account, client_core::client& node,
                   std::span<const accepted_end> lanes) {
  std::vector<std::string> recipients;
  for (const auto& each : lanes)
    recipients.push_back(each.address.recipient.hex());
  auto answer = node.ask_json("account", {{"lanes_of", lanes.front().address.signer.hex()}, {"to", recipients}});
  // wrong_format: a node of 0.2.0 cannot tell. not_authorized: the cluster does not know the key.
  if (!answer && answer.error().code == ec::wrong_format)
    return {};
  if (!answer && answer.error().code != ec::not_authorized)
    return tl::make_unexpected(answer.error());
  const auto ends = answer ? read_json<std::vector<lane_answer>>(answer->fields["lanes"]) : std::vector<lane_answer>{};
  for (const auto& [address, n] : lanes) {
    const auto end = std::ranges::find(ends, address.recipient.hex(), &lane_answer::to);
    const auto cluster_has = end == ends.end() ? 0 : end->n;
    if (cluster_has >= value(n))
      continue;
    log_warning("cluster_lost_messages",
                log_field("account", account.name) + " recipient=" + address.recipient.hex() +
                    " earlier_key=" + address.signer.hex(),
                " cluster_has=" + std::to_string(cluster_has) + " gateway_had=" + to_string(n));
    in.write_and_wait(
        [lane = address, cluster_has](storage::write_txn& txn) { close_lane(txn, lane, lane_number{cluster_has}); });
  }
  return {};
}

} // namespace

status report_losses_of_earlier_keys(store& in, const account_config& account, client_core::client& node) {
  constexpr std::size_t recipients_max = 100;
  const auto lanes = find_lanes_of_earlier_keys(in.read(), account.id, node.device(), node.node().cluster);
  for (std::span rest{lanes}; !rest.empty();) {
    std::size_t count = 1;
    while (count < std::min(rest.size(), recipients_max) && rest[count].address.signer == rest.front().address.signer)
      ++count;
    if (auto reported = report_lost(in, account, node, rest.first(count)); !reported)
      return reported;
    rest = rest.subspan(count);
  }
  return {};
}

} // namespace signet::gateway
