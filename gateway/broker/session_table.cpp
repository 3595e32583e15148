#include "gateway/broker/session_table.hpp"

#include <cassert>

namespace signet::gateway {
namespace {

constexpr std::uint8_t retain_as_published_flag = 1, identifier_flag = 2;

bytes encode_session(const mqtt_session& session) {
  bytes out;
  append_u64(out, session.expiry_s);
  append_u64(out, session.connection ? 0 : value(session.ends));
  append_sized(out, as_bytes(session.client_id));
  for (const auto& [filter, each] : session.subscriptions) {
    append_sized(out, as_bytes(filter));
    const auto flags =
        (each.retain_as_published ? retain_as_published_flag : 0) | (each.identifier != 0 ? identifier_flag : 0);
    out.insert(out.end(),
               {static_cast<std::uint8_t>(each.quality_max), each.no_local, static_cast<std::uint8_t>(flags)});
    if (each.identifier != 0)
      append_u32(out, each.identifier);
  }
  return out;
}

} // namespace

session_table::session_table(account_context& context)
    : context_{context}, queued_bytes_{context.shared.counts.session_queue_bytes} {
  const auto txn = context.shared.disk.read();
  std::map<std::uint64_t, session_ptr> by_token;
  scan_prefix(txn, table::sessions, context.key({}), [&](const storage::row& each) {
    const auto session = load_session(each);
    by_token[session->token] = by_client_id_[session->client_id] = session;
  });
  // A token follows the prefix. Rows of sessions that were not persistent, or are damaged, are erased.
  const auto load_rows = [&](storage::table_ref where, const bytes& prefix, const auto& take) {
    scan_prefix(txn, where, prefix, [&](const storage::row& each) {
      row_reader key{each.key.subspan(prefix.size())};
      const auto found = by_token.find(key.number());
      found == by_token.end() ? context.erase(where, to_bytes(each.key)) : take(*found->second, key.rest(), each.value);
    });
  };
  load_rows(table::deliveries, context.key({}),
            [](mqtt_session& to, bytes_view key, bytes_view row) { to.queue.load(key, row); });
  load_rows(table::unreleased, context.key({}), [](mqtt_session& to, bytes_view key, bytes_view row) {
    to.unreleased[read_u16(key.data())] = row_reader{row}.fixed<digest>();
  });
  load_rows(table::keys, packet_keys_of(context.config->id), [](mqtt_session&, bytes_view, bytes_view) {});
}

session_ptr session_table::load_session(const storage::row& row) {
  row_reader fields{row.value};
  auto out = std::make_shared<mqtt_session>(context_, row_reader{row.key.subspan(account_id::size)}.number(),
                                            static_cast<std::uint32_t>(fields.number()), queued_bytes_);
  out->has_packet_keys = true;
  out->queue.begin_loading();
  out->ends = wall_ms{fields.number()};
  if (value(out->ends) == 0) { // it was connected when the gateway stopped
    out->ends = wall_ms{value(context_.wall()) + std::uint64_t{out->expiry_s} * 1'000};
    note_change(*out);
  }
  out->client_id = as_text(fields.sized());
  while (!fields.rest().empty()) {
    const std::string filter{as_text(fields.sized())};
    const auto options = fields.take(3);
    const auto identifier = (options[2] & identifier_flag) != 0 ? read_u32(fields.take(4).data()) : 0;
    out->subscriptions[filter] = {mqtt::qos{options[0]}, options[1] != 0, (options[2] & retain_as_published_flag) != 0,
                                  identifier};
    subscribers_.add(*out, filter);
  }
  return out;
}

session_ptr session_table::find(const std::string& client_id) const {
  const auto found = by_client_id_.find(client_id);
  return found == by_client_id_.end() ? nullptr : found->second;
}

std::vector<session_ptr> session_table::list() const {
  std::vector<session_ptr> out;
  for (const auto& [client_id, session] : by_client_id_)
    out.push_back(session);
  return out;
}

session_ptr session_table::create(const std::string& client_id, std::uint32_t expiry_s) {
  constexpr std::size_t sessions_max = 100'000;
  assert(!by_client_id_.contains(client_id));
  if (by_client_id_.size() >= sessions_max)
    return nullptr;
  const auto session = std::make_shared<mqtt_session>(context_, context_.random_number(), expiry_s, queued_bytes_);
  session->client_id = client_id;
  return by_client_id_[client_id] = session;
}

void session_table::set_expiry(mqtt_session& session, std::uint32_t expiry_s) {
  assert(session.is_persistent() || expiry_s == 0);
  if (session.is_persistent() && expiry_s == 0) {
    const auto key = context_.key(big_endian(session.token));
    context_.erase(table::sessions, key);
    context_.erase_prefix(table::unreleased, key);
    session.queue.erase_rows();
  }
  session.expiry_s = expiry_s;
  note_change(session);
}

void session_table::erase(const session_ptr& session) {
  assert(session->connection == nullptr);
  set_expiry(*session, 0);
  if (session->has_packet_keys)
    context_.erase_prefix(table::keys, packet_keys_of(context_.config->id, session->token));
  for (const auto& [filter, options] : std::exchange(session->subscriptions, {}))
    subscribers_.remove(*session, filter);
  active_.erase(session->token);
  changed_.erase(session->token);
  by_client_id_.erase(session->client_id);
}

bool session_table::subscribe(mqtt_session& session, const std::string& filter, const subscription_options& options) {
  subscribers_.add(session, filter);
  note_change(session);
  return !session.subscriptions.insert_or_assign(filter, options).second;
}

bool session_table::unsubscribe(mqtt_session& session, const std::string& filter) {
  if (session.subscriptions.erase(filter) == 0)
    return false;
  subscribers_.remove(session, filter);
  note_change(session);
  return true;
}

bytes session_table::unreleased_key(const mqtt_session& session, mqtt::packet_id id) const {
  auto out = context_.key(big_endian(session.token));
  append_u16(out, id);
  return out;
}

void session_table::note_unreleased(mqtt_session& session, mqtt::packet_id id, const digest& fingerprint,
                                    bool must_be_stored) {
  session.unreleased[id] = fingerprint;
  if (must_be_stored && session.is_persistent())
    context_.put(table::unreleased, unreleased_key(session, id), to_bytes(fingerprint.view()));
}

void session_table::release(mqtt_session& session, mqtt::packet_id id) {
  if (session.unreleased.erase(id) > 0 && session.is_persistent())
    context_.erase(table::unreleased, unreleased_key(session, id));
  if (session.has_packet_keys)
    context_.erase_prefix(table::keys, packet_keys_of(context_.config->id, session.token, id));
}

void session_table::note_change(mqtt_session& session) {
  changed_.insert(session.token);
  note_activity(session);
}

void session_table::save(mqtt_session& session) {
  session.queue.save();
  if (changed_.erase(session.token) > 0 && session.is_persistent())
    context_.put(table::sessions, context_.key(big_endian(session.token)), encode_session(session));
}

} // namespace signet::gateway
