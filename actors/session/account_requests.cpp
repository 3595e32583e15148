// Handles the topic `account`: the account snapshot, and the lanes of a person's own devices (docs/protocol.md, 20).

#include "actors/session/request_context.hpp"
#include "storage/views/accounts.hpp"
#include "storage/views/files.hpp"

namespace signet {
namespace {

constexpr std::size_t device_lanes_shown_max = 100, device_lanes_read_max = 20'000;
/// Revisions must be exact as numbers in JSON, and a stolen device must not be able to use them up.
constexpr std::uint64_t account_revision_max = (std::uint64_t{1} << 53) - 1, account_revision_step_max = 1 << 20;

client_request::json show_account(const storage::read_txn& txn, const permalink& who) {
  const auto head = storage::read_account(txn, who);
  client_request::json out{{"revision", head.revision}};
  if (const auto file = storage::find_file(txn, head.file); file && file->stored) {
    out["root"] = file->name.root.hex();
    out["size"] = file->name.size_bytes;
  }
  return out;
}

/// The recipients to which this key has sent, up to the limit.
std::vector<permalink> recipients_of_device(const storage::read_txn& txn, const public_key& device) {
  std::vector<permalink> out;
  for (auto from = to_bytes(device.view()); out.size() < device_lanes_read_max;) {
    const auto found = txn.at_or_after(storage::table::lanes::ref, from);
    const auto lane = found ? storage::decode_key<storage::table::lanes>(*found).lane : lane_id{};
    if (lane.signer != device)
      break;
    out.push_back(lane.recipient);
    from = to_bytes(storage::encode_key(storage::lane_run_key{lane, lane_number{UINT64_MAX}}));
  }
  return out;
}

void show_device_lanes(const storage::read_txn& txn, const client_request& request) {
  const auto device = request.id<public_key>("lanes_of");
  if (const auto key = storage::find_key(txn, device); !key || key->identity != request.who)
    return request.answer(ec::not_authorized);
  std::map<std::pair<log_index, permalink>, storage::lane_state, std::greater<>> newest_first;
  for (const auto& to : request.has("to") ? request.people("to") : recipients_of_device(txn, device)) {
    const auto lane = storage::read_lane(txn, {device, to});
    newest_first[{lane.index, to}] = lane;
  }
  auto lanes = client_request::json::array();
  for (const auto& [key, lane] : newest_first)
    if (lanes.size() < device_lanes_shown_max)
      lanes.push_back({{"to", key.second.hex()}, {"n", value(lane.n)}, {"link", lane.link.hex()}});
  request.answer({{"lanes", lanes},
                  {"complete", lanes.size() == newest_first.size()},
                  {"acknowledged", value(storage::read_cursor(txn, request.who, device))}});
}

void save_account(request_context& context, const client_request& request) {
  const account_content what{request.who,
                             request.device,
                             request.id<digest>("save"),
                             request.number("revision", account_revision_max),
                             request.number("replaces"),
                             static_cast<std::uint32_t>(request.number("identity_version", UINT32_MAX))};
  if (what.revision <= what.replaces || what.revision - what.replaces > account_revision_step_max ||
      what.file.is_zero())
    return request.answer(ec::malformed);
  if (!context.admit(context.account_writes, request))
    return;
  if (const auto code = storage::validate_account(context.services.disk->read(), what); code != ec::ok)
    return request.answer(code);
  context.propose(account_saved_entry(what), request);
}

} // namespace

void handle_account_request(request_context& context, const client_request& request) {
  if (request.has("save"))
    return save_account(context, request);
  const bool reads_all_lanes = request.has("lanes_of") && !request.has("to");
  if (!context.admit(context.lookups, request, reads_all_lanes ? 1'000 : 1 + request.people("to").size()))
    return;
  const auto txn = context.services.disk->read();
  if (request.has("lanes_of"))
    return show_device_lanes(txn, request);
  request.answer(show_account(txn, request.who));
}

} // namespace signet
