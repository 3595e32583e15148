#include "gateway/store/deduplication.hpp"

#include "clients/cpp/runtime.hpp"
#include "gateway/accounts/credentials.hpp"
#include "messages/envelope/labels.hpp"

#include <nlohmann/json.hpp>

namespace signet::gateway {
namespace {

constexpr char header_kind = 'i', packet_kind = 'q';
constexpr std::size_t submission_bytes = 8, accepted_key_bytes = digest::size + link::size + 1;
constexpr std::string_view only_reply = "r";

bytes packet_key_prefix(std::uint64_t session, std::optional<std::uint16_t> packet) {
  bytes out{packet_kind};
  append_u64(out, session);
  if (packet)
    append_u16(out, *packet);
  return out;
}

std::optional<bytes> find_expired_key(const storage::read_txn& txn, wall_ms now) {
  std::optional<bytes> out;
  txn.scan(table::key_expiry, {}, [&](const storage::row& each) {
    if (!storage::is_damaged(each.value) && row_reader{each.key}.number() <= value(now))
      out = to_bytes(each.key);
    return storage::is_damaged(each.value);
  });
  return out;
}

std::uint64_t end_of_new_key(std::chrono::hours lifetime = idempotency_key_lifetime) {
  return value(client_core::local_time()) + std::chrono::milliseconds{lifetime}.count();
}

bytes expiry_key(std::uint64_t time_ms, bytes_view key) {
  auto out = to_bytes(big_endian(time_ms));
  append(out, key);
  return out;
}

/// Nothing: it was erased, or has expired.
std::optional<std::string> find_reply(const storage::read_txn& txn, bytes_view key, wall_ms now) {
  const auto found = find_row(txn, table::replies, key);
  if (!found)
    return std::nullopt;
  row_reader fields{*found};
  fields.take(permalink::size);
  const auto expires = fields.number();
  return expires == 0 || value(now) < expires ? std::optional{std::string{as_text(fields.rest())}} : std::nullopt;
}

/// `found`: the row of the key.
std::vector<row_change> rows_of_reply(const storage::read_txn& txn, const bytes& key, bytes_view found,
                                      const stored_reply& reply) {
  constexpr auto put = row_change::kind::put;
  auto accepted = to_bytes(found.first(accepted_key_bytes));
  append(accepted, as_bytes(reply.id));
  auto row = to_bytes(reply.author.view());
  append_u64(row, value(reply.expires));
  append(row, as_bytes(reply.json));
  std::vector<row_change> out{{put, table::keys, key, std::move(accepted)}, {put, table::replies, key, std::move(row)}};
  const auto expiry = expiry_key(value(reply.expires), key);
  if (value(reply.expires) != 0 && value(reply.expires) < end_of_new_key() && !txn.get(table::key_expiry, expiry))
    out.push_back({put, table::key_expiry, expiry, to_bytes(as_bytes(only_reply))});
  return out;
}

} // namespace

deduplication_key idempotency_key(const account_config& account, std::string_view header, const digest& fingerprint) {
  return {header_kind + std::string{as_text(keyed_hash(account, "idempotency key", {header}).view())}, fingerprint};
}

deduplication_key packet_key(std::uint64_t session, std::uint16_t packet, const digest& fingerprint) {
  return {std::string{as_text(packet_key_prefix(session, packet))}.append(as_text(fingerprint.view())), fingerprint};
}

bool is_packet_key(const deduplication_key& key) { return key.name.starts_with(packet_kind); }

deduplication_key will_key(const account_config& account, std::uint64_t number) {
  return {header_kind + std::string{as_text(keyed_hash(account, "will", {std::to_string(number)}).view())}, {}};
}

deduplication_key refusal_key(const account_config& account, std::uint64_t number, wall_ms time) {
  const auto hashed = keyed_hash(account, "refused publish", {std::to_string(number), to_string(time)});
  return {header_kind + std::string{as_text(hashed.view())}, {}};
}

std::string request_key_name(const account_config& account, const permalink& bot, const link& request) {
  const auto hashed = keyed_hash(account, "request id", {as_text(bot.view()), as_text(request.view())});
  return header_kind + std::string{as_text(hashed.view())};
}

std::string callback_key_name(const account_config& account, std::string_view token) {
  return header_kind + std::string{as_text(keyed_hash(account, "answered callback", {token}).view())};
}

std::string make_tag(std::uint64_t submission, const std::optional<deduplication_key>& key) {
  std::string out{as_text(big_endian(submission))};
  if (key)
    out.append(as_text(key->fingerprint.view())).append(key->name);
  return out;
}

std::uint64_t submission_in(std::string_view tag) { return row_reader{as_bytes(tag)}.number(); }

std::optional<deduplication_key> key_in(std::string_view tag) {
  if (tag.size() <= submission_bytes)
    return std::nullopt;
  row_reader fields{as_bytes(tag.substr(submission_bytes))};
  const auto fingerprint = fields.fixed<digest>();
  return deduplication_key{std::string{as_text(fields.rest())}, fingerprint};
}

std::optional<accepted_key> find_key(const storage::read_txn& txn, const account_id& account, const std::string& name,
                                     wall_ms now) {
  const auto key = row_key(account, as_bytes(name));
  const auto found = txn.get(table::keys, key);
  if (!found)
    return std::nullopt;
  if (found->size() < accepted_key_bytes)
    return accepted_key{{}, {}, false, {}, true};
  row_reader fields{*found};
  accepted_key out{fields.fixed<digest>(), fields.fixed<link>(), fields.take(1)[0] != 0};
  if (const auto reply_id = as_text(fields.rest()); !reply_id.empty())
    out.reply = find_reply(txn, key, now).value_or(nlohmann::json{{"id", reply_id}, {"unreadable", "gone"}}.dump());
  return out;
}

void put_key(storage::write_txn& txn, const account_id& account, const std::string& name, const accepted_key& what,
             std::chrono::hours lifetime) {
  const auto key = row_key(account, as_bytes(name));
  if (name.front() == header_kind && !txn.get(table::keys, key))
    txn.put(table::key_expiry, expiry_key(end_of_new_key(lifetime), key), {});
  auto row = to_bytes(what.fingerprint.view());
  append(row, what.link.view());
  row.push_back(what.is_private ? 1 : 0);
  txn.put(table::keys, key, row);
}

void put_reply(storage::write_txn& txn, const account_id& account, const std::string& name, const stored_reply& reply) {
  const auto key = row_key(account, as_bytes(name));
  const auto found = txn.get(table::keys, key);
  if (!found || found->size() < accepted_key_bytes)
    return;
  apply_changes(txn, rows_of_reply(txn, key, *found, reply));
}

void copy_reply(storage::write_txn& txn, const account_id& account, const std::string& from, const std::string& to) {
  const auto key = row_key(account, as_bytes(from));
  const auto accepted = txn.get(table::keys, key);
  const auto found = find_row(txn, table::replies, key);
  if (!accepted || accepted->size() <= accepted_key_bytes || !found)
    return;
  row_reader fields{*found};
  put_reply(txn, account, to,
            {std::string{as_text(accepted->subspan(accepted_key_bytes))}, fields.fixed<permalink>(),
             wall_ms{fields.number()}, std::string{as_text(fields.rest())}});
}

std::vector<row_change> plan_late_reply(const storage::read_txn& txn, const account_id& account,
                                        const std::string& name, const std::function<stored_reply()>& reply) {
  const auto key = row_key(account, as_bytes(name));
  const auto found = txn.get(table::keys, key);
  if (!found || found->size() != accepted_key_bytes)
    return {};
  auto out = rows_of_reply(txn, key, *found, reply());
  out.push_back({row_change::kind::put, table::key_expiry, expiry_key(end_of_new_key(), key)});
  return out;
}

bytes packet_keys_of(const account_id& account, std::uint64_t session, std::optional<std::uint16_t> packet) {
  return row_key(account, packet_key_prefix(session, packet));
}

bytes packet_keys_of(const account_id& account) { return row_key(account, bytes{packet_kind}); }

void erase_expired_keys(store& from, wall_ms now) {
  if (!find_expired_key(from.read(), now))
    return;
  from.write([now](storage::write_txn& txn) {
    constexpr int keys_max = 20'000;
    for (int count = 0; count < keys_max; ++count) {
      const auto expired = find_expired_key(txn, now);
      if (!expired)
        return;
      const auto key = bytes_view{*expired}.subspan(sizeof(wall_ms));
      const bool ends_key = as_text(txn.get(table::key_expiry, *expired).value_or(bytes_view{})) != only_reply;
      if (ends_key)
        txn.erase(table::keys, key);
      if (ends_key || !find_reply(txn, key, now))
        txn.erase(table::replies, key);
      if (!txn.erase(table::key_expiry, *expired)) // a damaged key has broken the order
        return;
    }
  });
}

} // namespace signet::gateway
