#include "gateway/store/deduplication.hpp"

#include "clients/cpp/runtime.hpp"
#include "gateway/accounts/credentials.hpp"
#include "messages/envelope/labels.hpp"
#include "messages/util/json_input.hpp"

#include <nlohmann/json.hpp>

namespace signet::gateway {
namespace {

constexpr char header_kind = 'i', packet_kind = 'q';
constexpr std::size_t submission_bytes = 8, accepted_key_bytes = digest::size + link::size + 1;
constexpr std::string_view only_reply = "r";

struct identified_reply {
  std::string id{};
  SIGNET_JSON_FIELDS(id)
};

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

std::optional<stored_reply> find_reply(const storage::read_txn& txn, bytes_view key) {
  return find_row(txn, table::replies, key).transform([](bytes_view row) {
    row_reader fields{row};
    return stored_reply{fields.fixed<permalink>(), wall_ms{fields.number()}, std::string{as_text(fields.rest())}};
  });
}

std::vector<bytes> find_replies_of(const storage::read_txn& txn, const account_id& account,
                                   const std::function<bool(const permalink&)>& selects) {
  std::vector<bytes> out;
  scan_prefix(txn, table::replies, account.view(), [&](const storage::row& each) {
    if (selects(row_reader{each.value}.fixed<permalink>()))
      out.push_back(to_bytes(each.key));
  });
  return out;
}

bool has_expired(const stored_reply& reply, wall_ms now) { return value(reply.expires) != 0 && now >= reply.expires; }

std::string id_of_reply(const stored_reply& reply) { return read_json_text<identified_reply>(reply.json).id; }

std::string deleted_reply_json(std::string_view id) {
  return nlohmann::json{{"id", id}, {"unreadable", "gone"}}.dump();
}

/// Its key keeps the id. That is not written earlier, because the nodes would have to redact the replaced row.
void erase_reply(storage::write_txn& txn, bytes_view key, const stored_reply& reply) {
  txn.erase(table::replies, key);
  const auto found = txn.get(table::keys, key);
  if (!found || found->size() != accepted_key_bytes)
    return;
  auto row = to_bytes(*found);
  append(row, as_bytes(id_of_reply(reply)));
  txn.put(table::keys, key, row);
}

/// Erases what this row of `key_expiry` names, and returns the number of keys.
int erase_keys_of_row(storage::write_txn& txn, bytes_view expired, wall_ms now) {
  const auto first = expired.subspan(sizeof(wall_ms));
  const auto row = to_bytes(find_row(txn, table::key_expiry, expired).value_or(bytes_view{}));
  if (as_text(row) == only_reply) {
    if (const auto reply = find_reply(txn, first); reply && has_expired(*reply, now))
      erase_reply(txn, first, *reply);
    return 1;
  }
  std::vector<bytes> keys{to_bytes(first)};
  const auto account = row_reader{first}.fixed<account_id>();
  for (row_reader names{row}; !names.rest().empty();)
    keys.push_back(row_key(account, names.sized()));
  for (const auto& key : keys) {
    txn.erase(table::keys, key);
    txn.erase(table::replies, key);
  }
  return static_cast<int>(keys.size());
}

std::vector<row_change> rows_of_reply(const storage::read_txn& txn, const bytes& key, const stored_reply& reply) {
  constexpr auto put = row_change::kind::put;
  auto row = to_bytes(reply.author.view());
  append_u64(row, value(reply.expires));
  append(row, as_bytes(reply.json));
  std::vector<row_change> out{{put, table::replies, key, std::move(row)}};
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
  if (const auto reply = find_reply(txn, key))
    out.reply = has_expired(*reply, now) ? deleted_reply_json(id_of_reply(*reply)) : reply->json;
  else if (!fields.rest().empty())
    out.reply = deleted_reply_json(as_text(fields.rest()));
  return out;
}

void put_keys(storage::write_txn& txn, const account_id& account, std::span<const named_key> keys,
              std::chrono::hours lifetime) {
  bytes first_expiring, further_names;
  for (const auto& [name, what] : keys) {
    const auto key = row_key(account, as_bytes(name));
    if (name.front() == header_kind && !txn.get(table::keys, key))
      first_expiring.empty() ? void(first_expiring = key) : append_sized(further_names, as_bytes(name));
    auto row = to_bytes(what.fingerprint.view());
    append(row, what.link.view());
    row.push_back(what.is_private ? 1 : 0);
    txn.put(table::keys, key, row);
  }
  if (!first_expiring.empty())
    txn.put(table::key_expiry, expiry_key(end_of_new_key(lifetime), first_expiring), further_names);
}

void put_key(storage::write_txn& txn, const account_id& account, const std::string& name, const accepted_key& what,
             std::chrono::hours lifetime) {
  put_keys(txn, account, std::array{named_key{name, what}}, lifetime);
}

void put_reply(storage::write_txn& txn, const account_id& account, const std::string& name, const stored_reply& reply) {
  const auto key = row_key(account, as_bytes(name));
  const auto found = txn.get(table::keys, key);
  if (!found || found->size() < accepted_key_bytes)
    return;
  apply_changes(txn, rows_of_reply(txn, key, reply));
}

void copy_reply(storage::write_txn& txn, const account_id& account, const std::string& from, const std::string& to) {
  if (const auto reply = find_reply(txn, row_key(account, as_bytes(from))))
    put_reply(txn, account, to, *reply);
}

void erase_replies(storage::write_txn& txn, const account_id& account,
                   const std::function<bool(const permalink&)>& selects) {
  for (const auto& key : find_replies_of(txn, account, selects))
    erase_reply(txn, key, find_reply(txn, key).value());
}

void end_open_requests(storage::write_txn& txn, const account_id& account,
                       const std::function<bool(const permalink&)>& selects, const std::string& json) {
  for (const auto& key : find_replies_of(txn, account, selects))
    if (find_reply(txn, key).value().json.empty())
      apply_changes(txn, rows_of_reply(txn, key, {{}, {}, json}));
}

std::vector<row_change> plan_late_reply(const storage::read_txn& txn, const account_id& account,
                                        const std::string& name, const std::function<stored_reply()>& reply) {
  const auto key = row_key(account, as_bytes(name));
  const auto found = txn.get(table::keys, key);
  if (!found || found->size() != accepted_key_bytes || !find_reply(txn, key).value_or(stored_reply{}).json.empty())
    return {};
  auto out = rows_of_reply(txn, key, reply());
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
    for (int count = 0; count < keys_max;) {
      const auto expired = find_expired_key(txn, now);
      if (!expired)
        return;
      count += erase_keys_of_row(txn, *expired, now);
      if (!txn.erase(table::key_expiry, *expired)) // a damaged key has broken the order
        return;
    }
  });
}

} // namespace signet::gateway
