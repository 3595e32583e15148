#include "tests/gateway_simulation/model_cluster.hpp"

#include "tests/gateway_simulation/model_connection.hpp"

namespace signet::gateway::simulation {

/// Mostly, the saves and the batch go to the same node.
bool model_cluster::is_fence_met() {
  if (gateway && !loop.one_in(10))
    gateway->deliver_all();
  return !gateway || state.lease.is_met(gateway->fence);
}

receipt model_cluster::take_batch(bytes_view raw) {
  const auto batch = std::make_shared<const stored_batch>(stored_batch::open(raw).value());
  receipt out;
  out.root = verify(unverified_batch::open(raw).value()).value().root();
  ++state.index;
  for (std::uint32_t leaf = 0; leaf < batch->size(); ++leaf)
    out.lines.push_back({take_message(batch, leaf), batch->link(leaf)});
  for (const auto& [socket, each] : connections)
    each->deliver();
  return out;
}

outcome model_cluster::take_message(const std::shared_ptr<const stored_batch>& batch, std::uint32_t leaf) {
  const auto message = batch->message(leaf);
  const auto& header = message.header;
  if (!identities.contains(header.recipient))
    return {outcome_code::not_for_here};
  auto& lane = state.lanes[{batch->signer(), header.recipient}];
  const lane_number expected{lane.size() + 1};
  if (header.n < expected && lane.at(value(header.n) - 1) == message.link)
    return {outcome_code::duplicate, log_index{state.index}};
  if (header.n > expected)
    return {outcome_code::gap, {}, expected};
  if (header.n < expected || header.previous != (lane.empty() ? link{} : lane.back()))
    return {outcome_code::fork, {}, expected};
  if (loop.now() < over_quota_until)
    return {outcome_code::rate_limited, {}, expected};

  const auto payload = payload_of(message, batch->signer());
  auto& record = records.of(payload);
  loop.trace("the cluster accepts " + name_of(payload) + " as number " + to_string(header.n));
  record.was_accepted = true;
  const auto counted_from = value(header.expires) - std::uint64_t{record.ttl_s} * 1'000;
  require(record.ttl_s == 0 ||
              (counted_from + 1'000 > value(record.began) && counted_from < value(loop.cluster_time()) + 1'000),
          "the TTL of " + name_of(payload) + " does not count from cluster time");
  lane.push_back(message.link);
  state.people[header.recipient].inbox.push_back(
      {batch, leaf, log_index{state.index}, header.expires, ledger::number_in(payload)});
  return {outcome_code::accepted, log_index{state.index}};
}

std::string model_cluster::payload_of(const message_view& message, const public_key& signer) {
  const auto object = read_object(message.body).value();
  if (object.type != private_type)
    return std::string{as_text(object.body)};
  return std::string{
      as_text(open_box(object.body, message.header, signer, secrets_[message.header.recipient]).value().contents.body)};
}

nlohmann::json model_cluster::answer_readers(const permalink& who, const public_key& device,
                                             const nlohmann::json& request) {
  const auto none = nlohmann::json::array();
  auto& own = state.people[who];
  if (request.contains("publish")) {
    own.announced = parse_reader(from_base64url(request["publish"].get<std::string>()).value()).value();
    state.keys_changed_at = ++state.index;
    if (own.announced->can_read())
      secrets_[who].push_back(std::move(load_encryption_keys(identities.at(who), id).value().back()));
  }
  nlohmann::json out{{"id", request["id"]},
                     {"index", state.index},
                     {"inbox_end", own.inbox.size()},
                     {"acknowledged", own.cursor},
                     {"time_ms", value(loop.cluster_time())},
                     {"restored_ms", value(restored_at_)},
                     {"erased", none}};
  if (request.contains("since") && request["since"] >= state.keys_changed_at)
    out["changed"] = none;
  for (const auto& to : request.value("lanes", std::vector<std::string>{})) {
    const auto& lane = state.lanes[{device, permalink::parse(to).value()}];
    out["lanes"].push_back({{"n", lane.size()}, {"link", (lane.empty() ? link{} : lane.back()).hex()}});
  }
  for (const auto& text : request.value("people", std::vector<std::string>{})) {
    const auto asked = permalink::parse(text).value();
    nlohmann::json one{{"who", text}, {"versions", none}, {"records", none}, {"bot", false}};
    if (identities.contains(asked))
      one["versions"].push_back(to_base64url(identities.at(asked).newest().serialised()));
    if (const auto& record = state.people[asked].announced)
      one["records"].push_back(to_base64url(encode(*record)));
    out["people"].push_back(std::move(one));
  }
  return out;
}

bool model_cluster::has_expired(const inbox_entry& entry, std::uint64_t margin_ms) const {
  return value(entry.expires) != 0 && value(entry.expires) <= value(loop.cluster_time()) + margin_ms;
}

void model_cluster::move_cursor(const permalink& who, std::uint64_t position) {
  for (auto& reader = state.people[who]; reader.cursor < position; ++reader.cursor) {
    const auto& entry = reader.inbox.at(reader.cursor);
    require(records.all.at(entry.message).is_processed || has_expired(entry, 500),
            "message " + std::to_string(entry.message) + " is acknowledged, and no reader has processed it");
  }
}

void model_cluster::fail_connections(bool silently) {
  for (const auto& [socket, each] : connections)
    each->interrupt(silently);
  if (gateway)
    gateway->interrupt();
}

void model_cluster::restore(const replicated_state& backup) {
  fail_connections(false);
  state = backup;
  restored_at_ = loop.cluster_time();
  state.lease.now.restored_ms = value(restored_at_);
  records.has_restored_cluster = true;
  if (gateway)
    records.note_store_loss();
  away_until = loop.now() + 1s;
}

} // namespace signet::gateway::simulation
