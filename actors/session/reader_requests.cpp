// Handles the topic `readers`: what the sender of a private message asks (docs/protocol.md, 16.2).

#include "actors/session/request_context.hpp"
#include "storage/retention/copies.hpp"
#include "storage/retention/device_invitations.hpp"
#include "storage/retention/restores.hpp"
#include "storage/views/erased.hpp"
#include "storage/views/readers.hpp"
#include "storage/views/vouchers.hpp"

namespace signet {
namespace {

client_request::json show_reader(const storage::read_txn& txn, const permalink& who) {
  client_request::json out{{"who", who.hex()},
                           {"versions", client_request::json::array()},
                           {"records", client_request::json::array()},
                           {"bot", storage::find_bot(txn, who).has_value()}};
  for (const auto& version : storage::read_identity_chain(txn, who).versions)
    out["versions"].push_back(to_base64url(version));
  for (const auto& record : storage::read_readers(txn, who))
    out["records"].push_back(to_base64url(encode(record)));
  return out;
}

/// The highest position that any device of this person, past or present, has acknowledged.
inbox_position furthest_cursor(const storage::read_txn& txn, const permalink& who) {
  inbox_position out{};
  storage::scan<storage::table::cursors>(txn, who.view(), [&](const auto& key, const auto& row) {
    if (key.identity == who)
      out = std::max(out, row.position);
    return key.identity == who;
  });
  return out;
}

/// Those of the request's links whose messages would be deleted at once if they were sent again.
client_request::json show_erased(const storage::read_txn& txn, const client_request& request) {
  constexpr std::size_t links_max = 100;
  const auto& asked = request.fields["erased"];
  if (!asked.is_array() || asked.size() > links_max)
    throw json_fields::wrong_field{"erased"};
  auto out = client_request::json::array();
  for (const auto& each : asked) {
    const auto message = link::parse(json_fields::text_of(each, "erased"));
    if (!message)
      throw json_fields::wrong_field{"erased"};
    if (storage::has_tombstone(txn, *message))
      out.push_back(each);
  }
  return out;
}

client_request::json show_readers(const storage::read_txn& txn, const client_request& request, wall_ms now) {
  client_request::json out{{"index", value(storage::read_applied(txn).index)},
                           {"inbox_end", value(storage::read_inbox_head(txn, request.who))}};
  out["time_ms"] = value(now);
  if (request.has("erased"))
    out["erasures"] = txn.count(storage::table::tombstones::ref);
  out["acknowledged"] = value(storage::read_cursor(txn, request.who, request.device));
  out["inbox_read"] = value(furthest_cursor(txn, request.who));
  out["read_ttl_s"] = storage::read_retention(txn).rules.read;
  if (const auto time = storage::last_restore_time(txn, now); time != wall_ms{})
    out["restored_ms"] = value(time);
  if (const auto time = storage::keys_stale_before(txn, now); time != wall_ms{})
    out["stale_before_ms"] = value(time);
  if (request.has("since")) {
    const auto changed = storage::readers_changed(txn, log_index{request.number("since")});
    out["changed"] = changed ? client_request::json(*changed) : client_request::json("all");
  }
  if (const auto bot =
          request.has("bot") ? storage::find_bot_named(txn, json_fields::text(request.fields, "bot")) : std::nullopt)
    out["bot"] = bot->hex();
  for (const auto& bot : request.people("watchers"))
    if (storage::get<storage::table::presence_watches>(txn, {bot}))
      out["is_watched"] = true;
  for (const auto& to : request.people("lanes")) {
    const auto lane = storage::read_lane(txn, {request.device, to});
    out["lanes"].push_back({{"n", value(lane.n)}, {"link", lane.link.hex()}});
  }
  if (request.has("erased"))
    out["erased"] = show_erased(txn, request);
  auto size = out.dump().size() + 64;
  for (const auto& who : request.people("people")) {
    auto one = show_reader(txn, who);
    size += one.dump().size() + 1;
    if (size > request.answer_bytes_max && out.contains("people"))
      break;
    out["people"].push_back(std::move(one));
  }
  return out;
}

/// It changes when a new login would learn other members or keys.
digest members_digest(const storage::read_txn& txn, const session_services& services) {
  bytes all;
  for (const auto& each : storage::read_vouchers(txn, services.clock->wall()))
    if (each.by == services.node_key->public_half())
      append(all, each.key.view());
  for (const auto& url : services.settings.member_urls)
    append(all, as_bytes(url));
  return hash(label::state, all);
}

void announce_key(request_context& context, const client_request& request) {
  const auto record = parse_reader(request.octets("publish", reader_record::size));
  if (!record || record->who != request.who)
    return request.answer(record ? ec::not_authorized : ec::malformed);
  if (!context.admit(context.key_announcements, request))
    return;
  const auto txn = context.services.disk->read();
  if (storage::is_expired_invitation(txn, record->who, record->device, context.services.clock->wall()))
    return request.answer(ec::revoked_key);
  if (const auto code = storage::validate_reader_record(txn, *record);
      code != ec::ok || std::ranges::count(storage::read_readers(txn, request.who), *record) > 0)
    return request.answer(code);
  context.propose(reader_named_entry(*record), request);
}

} // namespace

void handle_readers_request(request_context& context, const client_request& request) {
  if (request.has("publish"))
    return announce_key(context, request);
  const auto cost =
      1 + 4 * request.people("people").size() + request.people("lanes").size() + (request.has("erased") ? 4 : 0);
  if (!context.admit(context.lookups, request, cost))
    return;
  const auto txn = context.services.disk->read();
  auto answer = show_readers(txn, request, context.services.clock->wall());
  if (request.has("members"))
    answer["members"] = members_digest(txn, context.services).hex();
  request.answer(std::move(answer));
}

} // namespace signet
