#include "actors/gateway/broker/session_table.hpp"

#include "actors/gateway/relay/deduplication.hpp"
#include "messages/envelope/labels.hpp"

namespace signet::gateway {
namespace {

bytes encode_session(const mqtt_session& session) {
  bytes out;
  append_u64(out, session.expiry_s);
  append_u64(out, session.connection ? 0 : value(session.ends));
  append_sized(out, as_bytes(session.client_id));
  for (const auto& each : session.subscriptions) {
    append_sized(out, as_bytes(each.filter));
    out.insert(out.end(), {static_cast<std::uint8_t>(each.quality_max), each.no_local, each.retain_as_published});
  }
  return out;
}

session_ptr decode_session(const storage::row& row) {
  auto out = std::make_shared<mqtt_session>();
  out->token = row_reader{row.key.subspan(account_id::size)}.number();
  out->is_stored = out->has_packet_keys = true;
  row_reader fields{row.value};
  out->expiry_s = static_cast<std::uint32_t>(fields.number());
  out->ends = wall_ms{fields.number()};
  if (value(out->ends) == 0) // it was connected when the gateway stopped
    out->ends = wall_ms{value(system_clock().wall()) + std::uint64_t{out->expiry_s} * 1'000};
  out->client_id = as_text(fields.sized());
  while (!fields.rest().empty()) {
    const auto filter = as_text(fields.sized());
    const auto options = fields.take(3);
    out->subscriptions.push_back({std::string{filter}, mqtt::qos{options[0]}, options[1] != 0, options[2] != 0});
  }
  return out;
}

} // namespace

session_table::session_table(account_context& context) : context_{context} {
  std::set<std::uint64_t> tokens;
  scan_prefix(context.shared.disk->read(), table::sessions, context.config->id.view(), [&](const storage::row& each) {
    const auto session = decode_session(each);
    tokens.insert(session->token);
    by_client_id_[session->client_id] = session;
  });
  context.shared.disk->write(
      [account = context.config->id, tokens](storage::write_txn& txn) { keep_only_sessions(txn, account, tokens); });
}

bytes session_table::key_of(const mqtt_session& session) const {
  return row_key(context_.config->id, big_endian(session.token));
}

session_ptr session_table::find(const std::string& client_id) const {
  const auto found = by_client_id_.find(client_id);
  return found == by_client_id_.end() ? nullptr : found->second;
}

session_ptr session_table::create(const std::string& client_id) {
  constexpr std::size_t sessions_max = 100'000;
  if (by_client_id_.size() >= sessions_max)
    return nullptr;
  const auto token = read_u64(random_id<token_nonce>(system_random()).raw.data());
  const auto session = std::make_shared<mqtt_session>(mqtt_session{client_id, token});
  // The first save, and so the CONNACK, must wait until the earlier session is gone from the disk. If that session
  // returned after a crash, its packet ids would make new QoS 2 publishes look like repeats.
  session->is_stored = being_erased_.contains(client_id);
  return by_client_id_[client_id] = session;
}

void session_table::save(mqtt_session& session, task on_durable) {
  if (!std::exchange(session.is_stored, session.expiry_s > 0) && !session.is_stored)
    return on_durable ? on_durable() : void();
  auto change = [key = key_of(session),
                 row = session.is_stored ? encode_session(session) : bytes{}](storage::write_txn& txn) {
    row.empty() ? void(txn.erase(table::sessions, key)) : txn.put(table::sessions, key, row);
  };
  if (!session.is_stored)
    return erase_row(session.client_id, std::move(change), std::move(on_durable));
  on_durable ? context_.write_durably(std::move(change), std::move(on_durable))
             : context_.shared.disk->write(std::move(change));
}

void session_table::erase_row(const std::string& client_id, store::change what, task on_durable) {
  context_.write_durably(std::move(what),
                         [this, entry = being_erased_.insert(client_id), then = std::move(on_durable)] {
                           being_erased_.erase(entry);
                           if (then)
                             then();
                         });
}

void session_table::erase(const session_ptr& session) {
  const auto change = [account = context_.config->id, key = key_of(*session),
                       token = session->token](storage::write_txn& txn) {
    txn.erase(table::sessions, key);
    erase_packet_keys(txn, account, token);
  };
  if (session->is_stored)
    erase_row(session->client_id, change);
  else if (session->has_packet_keys)
    context_.shared.disk->write(change);
  by_client_id_.erase(session->client_id);
}

std::vector<session_ptr> session_table::find_disconnected() const {
  std::vector<session_ptr> out;
  for (const auto& [client_id, session] : by_client_id_)
    if (!session->connection)
      out.push_back(session);
  return out;
}

} // namespace signet::gateway
