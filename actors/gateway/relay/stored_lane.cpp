#include "actors/gateway/relay/stored_lane.hpp"

namespace signet::gateway {
namespace {

using client_core::lane_file;

bytes encode_messages(std::span<const lane_file::pending> messages) {
  constexpr std::size_t fixed_bytes = 56;
  std::size_t size = 0;
  for (const auto& each : messages)
    size += fixed_bytes + each.tag.size() + each.body.size();
  bytes out;
  out.reserve(size);
  for (const auto& each : messages) {
    append_u64(out, value(each.n));
    append_u64(out, value(each.index));
    append(out, each.link.view());
    append_sized(out, as_bytes(each.tag));
    append_sized(out, each.body);
  }
  return out;
}

void decode_messages(bytes_view raw, std::vector<lane_file::pending>& into) {
  for (row_reader fields{raw}; !fields.rest().empty();) {
    auto& message = into.emplace_back();
    message.n = lane_number{fields.number()};
    message.index = log_index{fields.number()};
    message.link = fields.fixed<link>();
    message.tag = as_text(fields.sized());
    message.body = to_bytes(fields.sized());
  }
}

bytes encode_lane(const lane_file& lane) {
  bytes out;
  append_u64(out, value(lane.tail.n));
  append(out, lane.tail.link.view());
  append_sized(out, encode_messages(lane.waiting));
  append(out, encode_messages(lane.refused));
  return out;
}

lane_file decode_lane(bytes_view raw) {
  row_reader fields{raw};
  lane_file out;
  out.tail = {lane_number{fields.number()}, fields.fixed<link>()};
  decode_messages(fields.sized(), out.waiting);
  decode_messages(fields.rest(), out.refused);
  return out;
}

/// Erases the rows that hold only messages before number `first`.
void erase_taken_before(storage::write_txn& txn, bytes_view lane, std::uint64_t first) {
  while (const auto oldest = txn.at_or_after(table::taken, lane)) {
    if (!as_text(oldest->key).starts_with(as_text(lane)) ||
        row_reader{oldest->key.subspan(lane.size())}.number() >= first)
      return;
    txn.erase(table::taken, to_bytes(oldest->key));
  }
}

} // namespace

bytes lane_address::key() const {
  auto out = row_key(account, signer.view());
  append(out, cluster.view());
  append(out, recipient.view());
  return out;
}

std::vector<waiting_lane> find_waiting_lanes(const storage::read_txn& txn, const account_id& account) {
  std::vector<waiting_lane> out;
  scan_prefix(txn, table::lanes, account.view(), [&](const storage::row& row) {
    row_reader key{row.key};
    waiting_lane lane{
        {key.fixed<account_id>(), key.fixed<public_key>(), key.fixed<cluster_id>(), key.fixed<permalink>()}, {}};
    for (const auto& each : decode_lane(row.value).waiting)
      lane.tags.push_back(each.tag);
    if (!lane.tags.empty())
      out.push_back(std::move(lane));
  });
  return out;
}

void erase_lane(storage::write_txn& txn, const lane_address& which) {
  txn.erase(table::lanes, which.key());
  erase_prefix(txn, table::taken, which.key());
}

result<lane_file> stored_lane::load() {
  store_.flush();
  const auto txn = store_.read();
  const auto row = txn.get(table::lanes, address_.key());
  auto out = row ? decode_lane(*row) : lane_file{};
  scan_prefix(txn, table::taken, address_.key(),
              [&](const storage::row& each) { decode_messages(each.value, out.taken); });
  last_taken_ = out.taken.empty() ? link{} : out.taken.back().link;
  return out;
}

status stored_lane::save(const lane_file& lane) {
  // If the newest stored message is no longer among the accepted ones, all rows are replaced.
  const auto stored_end = std::find_if(lane.taken.rbegin(), lane.taken.rend(), [&](const lane_file::pending& each) {
                            return each.link == last_taken_;
                          }).base();
  const auto first_kept = stored_end == lane.taken.begin() ? UINT64_MAX : value(lane.taken.front().n);
  const auto last = lane.taken.empty() ? 0 : value(lane.taken.back().n);
  last_taken_ = lane.taken.empty() ? link{} : lane.taken.back().link;
  const bool is_unused = value(lane.tail.n) == 0 && lane.refused.empty();
  const bool must_wait = !lane.waiting.empty() || !lane.refused.empty() || !accepted_.empty();

  auto change = [address = address_, head = is_unused ? bytes{} : encode_lane(lane),
                 added = encode_messages({stored_end, lane.taken.end()}), accepted = std::exchange(accepted_, {}),
                 first_kept, last](storage::write_txn& txn) {
    auto key = address.key();
    head.empty() ? void(txn.erase(table::lanes, key)) : txn.put(table::lanes, key, head);
    erase_taken_before(txn, key, first_kept);
    append_u64(key, last);
    if (!added.empty())
      txn.put(table::taken, key, added);
    for (const auto& [name, what] : accepted)
      put_key(txn, address.account, name, what);
  };
  must_wait ? store_.write_and_wait(std::move(change)) : store_.write(std::move(change));
  return {};
}

} // namespace signet::gateway
