#include "gateway/relay/earlier_keys.hpp"

#include "gateway/runtime/monitoring.hpp"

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
  std::vector<permalink> recipients;
  for (const auto& each : lanes)
    recipients.push_back(each.address.recipient);
  auto ends = ask_lane_ends(node, lanes.front().address.signer, recipients);
  if (!ends)
    return std::unexpected(ends.error());
  for (const auto& [address, n] : lanes) {
    const auto cluster_has = value((*ends)[address.recipient]);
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

result<std::map<permalink, lane_number>> ask_lane_ends(client_core::client& node, const public_key& signer,
                                                       std::span<const permalink> recipients) {
  std::vector<std::string> asked;
  std::map<permalink, lane_number> out;
  for (const auto& each : recipients) {
    asked.push_back(each.hex());
    out[each] = {};
  }
  auto answer = node.ask_json("account", {{"lanes_of", signer.hex()}, {"to", asked}});
  if (!answer && answer.error().code == ec::not_authorized) // the cluster does not know the key
    return out;
  if (!answer)
    return std::unexpected(answer.error());
  for (const auto& each : read_json<std::vector<lane_answer>>(answer->fields["lanes"]))
    out[permalink::parse(each.to).value_or(permalink{})] = lane_number{each.n};
  return out;
}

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
