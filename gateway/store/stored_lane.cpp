#include "gateway/store/stored_lane.hpp"

#include "clients/cpp/lane_codec.hpp"
#include "clients/cpp/placeholders.hpp"

namespace signet::gateway {
namespace {

using client_core::lane_file;

bytes encode_messages(std::span<const lane_file::pending> messages) {
  bytes out;
  client_core::append_lane_messages(out, messages, false);
  return out;
}

void decode_messages(bytes_view raw, std::vector<lane_file::pending>& into) {
  if (!client_core::read_lane_messages(raw, into))
    throw storage::storage_failure{ec::corrupt, "a row of the gateway's store is too short"};
}

bytes encode_lane(const lane_file& lane) {
  bytes out;
  append_u64(out, value(lane.tail.n));
  append(out, lane.tail.link.view());
  client_core::append_lane_messages(out, lane.waiting, true);
  client_core::append_lane_messages(out, lane.refused, false);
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

/// A waiting message without a tag was accepted before a restore.
lane_number last_accepted(const lane_file& lane) {
  const auto undecided = std::ranges::count_if(lane.waiting, [](const auto& each) { return !each.tag.empty(); });
  return lane_number{value(lane.tail.n) - static_cast<std::uint64_t>(undecided)};
}

lane_address address_in(bytes_view key) {
  row_reader fields{key};
  return {fields.fixed<account_id>(), fields.fixed<public_key>(), fields.fixed<cluster_id>(),
          fields.fixed<permalink>()};
}

std::uint64_t end_of_copy(const message_header& header) {
  return value(header.time) + std::chrono::milliseconds{copy_lifetime}.count();
}

bool expires_before_its_copy(const lane_file::pending& message) {
  const auto header = read_header(message.body);
  return header && value(header->expires) != 0 && value(header->expires) < end_of_copy(*header);
}

/// Returns whether it has replaced any.
bool replace_by_placeholders(std::span<lane_file::pending> messages, const copy_filter& selects) {
  bool has_replaced = false;
  for (auto& each : messages)
    if (selects(each)) {
      each = client_core::placeholder_for(each);
      has_replaced = true;
    }
  return has_replaced;
}

/// The key of the lane's first row in `taken`, if its time has come.
std::optional<bytes> find_old_copies(const storage::read_txn& txn, bytes_view lane, wall_ms now) {
  const auto oldest = txn.at_or_after(table::taken, lane);
  if (!oldest || !as_text(oldest->key).starts_with(as_text(lane)))
    return std::nullopt;
  if (storage::is_damaged(oldest->value))
    return to_bytes(oldest->key);
  std::vector<lane_file::pending> messages;
  decode_messages(oldest->value, messages);
  const auto header = read_header(messages.at(0).body);
  return header && value(now) < end_of_copy(*header) ? std::nullopt : std::optional{to_bytes(oldest->key)};
}

/// The copies before a damaged row cannot be sent again without it.
void keep_consecutive_copies(lane_file& lane) {
  auto first = lane.taken.end();
  for (auto n = value(lane.tail.n) - lane.waiting.size();
       first != lane.taken.begin() && value(std::prev(first)->n) == n; --n)
    --first;
  lane.taken.erase(lane.taken.begin(), first);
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
    waiting_lane lane{address_in(row.key), {}};
    for (const auto& each : decode_lane(row.value).waiting)
      lane.tags.push_back(each.tag);
    if (!lane.tags.empty())
      out.push_back(std::move(lane));
  });
  return out;
}

std::vector<accepted_end> find_lanes_of_earlier_keys(const storage::read_txn& txn, const account_id& account,
                                                     const public_key& signer, const cluster_id& cluster) {
  std::vector<accepted_end> out;
  scan_prefix(txn, table::lanes, account.view(), [&](const storage::row& row) {
    const auto address = address_in(row.key);
    if (address.signer != signer && address.cluster == cluster)
      out.push_back({address, last_accepted(decode_lane(row.value))});
  });
  return out;
}

void close_lane(storage::write_txn& txn, const lane_address& which, lane_number end_max) {
  lane_file closed;
  if (const auto row = find_row(txn, table::lanes, which.key()))
    closed.tail.n = std::min(last_accepted(decode_lane(*row)), end_max);
  if (value(closed.tail.n) == 0)
    txn.erase(table::lanes, which.key());
  else
    txn.put(table::lanes, which.key(), encode_lane(closed));
  erase_prefix(txn, table::taken, which.key());
}

std::vector<lane_address> find_lanes(const storage::read_txn& txn, bytes_view account) {
  std::vector<lane_address> out;
  scan_prefix(txn, table::lanes, account, [&](const storage::row& each) { out.push_back(address_in(each.key)); });
  return out;
}

bytes replicated_lane(bytes_view row) {
  const auto has_key = [](const lane_file::pending& each) { return key_in(each.tag).has_value(); };
  return std::ranges::any_of(decode_lane(row).waiting, has_key) ? to_bytes(row) : encode_lane({});
}

void erase_copies(storage::write_txn& txn, const lane_address& which) {
  erase_replies(txn, which.account, [&](const permalink& who) { return who == which.recipient; });
  erase_prefix(txn, table::taken, which.key());
}

void erase_contents_of_copies(storage::write_txn& txn, const account_id& account, const copy_filter& selects) {
  std::vector<row_change> changes;
  scan_prefix(txn, table::taken, account.view(), [&](const storage::row& each) {
    std::vector<lane_file::pending> messages;
    if (client_core::read_lane_messages(each.value, messages) && replace_by_placeholders(messages, selects))
      changes.push_back({row_change::kind::put, table::taken, to_bytes(each.key), encode_messages(messages)});
  });
  apply_changes(txn, changes);
}

void erase_recipient(storage::write_txn& txn, const lane_address& which) {
  erase_copies(txn, which);
  for (const auto& where : {table::deliveries, table::refused})
    erase_rows_of_person(txn, where, which.account, which.recipient);
  if (const auto row = find_row(txn, table::lanes, which.key()); row && decode_lane(*row).waiting.empty())
    txn.erase(table::lanes, which.key());
}

void erase_old_copies(store& from, wall_ms now) {
  const auto lanes = find_lanes(from.read());
  for (const auto& each : lanes)
    if (find_old_copies(from.read(), each.key(), now))
      from.write([lane = each.key(), now](storage::write_txn& txn) {
        while (const auto old = find_old_copies(txn, lane, now))
          if (!txn.erase(table::taken, *old))
            return;
      });
}

result<lane_file> stored_lane::load() {
  store_.flush();
  const auto txn = store_.read();
  const auto row = find_row(txn, table::lanes, address_.key());
  auto out = row ? decode_lane(*row) : lane_file{};
  copy_rows_.clear();
  scan_prefix(txn, table::taken, address_.key(), [&](const storage::row& each) {
    decode_messages(each.value, out.taken);
    copy_rows_.push_back(row_reader{each.key.last(sizeof(std::uint64_t))}.number());
  });
  keep_consecutive_copies(out);
  last_taken_ = out.taken.empty() ? link{} : out.taken.back().link;
  return out;
}

void stored_lane::update_copies(const lane_file& lane, std::vector<row_change>& changes) {
  // If the newest stored message is no longer among the accepted ones, all rows are replaced.
  const auto stored_end = std::find_if(lane.taken.rbegin(), lane.taken.rend(), [&](const lane_file::pending& each) {
                            return each.link == last_taken_;
                          }).base();
  const auto first_kept = stored_end != lane.taken.begin() ? value(lane.taken.front().n) : UINT64_MAX;
  last_taken_ = lane.taken.empty() ? link{} : lane.taken.back().link;

  const auto key_of = [&](std::uint64_t last) {
    auto key = address_.key();
    append_u64(key, last);
    return key;
  };
  const auto kept_rows = std::ranges::lower_bound(copy_rows_, first_kept);
  for (const auto last : std::span{copy_rows_.begin(), kept_rows})
    changes.push_back({row_change::kind::erase, table::taken, key_of(last)});
  copy_rows_.erase(copy_rows_.begin(), kept_rows);
  std::vector added(stored_end, lane.taken.end());
  if (added.empty())
    return;
  replace_by_placeholders(added, expires_before_its_copy);
  copy_rows_.push_back(value(lane.taken.back().n));
  changes.push_back({row_change::kind::put, table::taken, key_of(copy_rows_.back()), encode_messages(added)});
}

void stored_lane::unwritten_saves::write(storage::write_txn& txn, const lane_address& address, recent_keys& recent) {
  std::unique_lock lock{mutex};
  const auto taken = std::exchange(rows, std::nullopt).value();
  lock.unlock();
  if (taken.head.empty())
    txn.erase(table::lanes, address.key());
  else
    txn.put(table::lanes, address.key(), taken.head);
  apply_changes(txn, taken.copies);
  put_keys(txn, address.account, taken.keys);
  for (const auto& [name, what] : taken.keys)
    recent.note_written(address.account, name);
}

status stored_lane::save(const lane_file& lane) {
  const bool is_unused = value(lane.tail.n) == 0 && lane.refused.empty();
  const bool must_wait = !is_flushed_by_caller && (!lane.waiting.empty() || !lane.refused.empty());

  std::unique_lock lock{unwritten_->mutex};
  const bool is_submitted = unwritten_->rows.has_value();
  auto& rows = is_submitted ? *unwritten_->rows : unwritten_->rows.emplace();
  rows.head = is_unused ? bytes{} : encode_lane(lane);
  update_copies(lane, rows.copies);
  for (const auto& [name, what] : accepted_)
    store_.accepted_keys.add(address_.account, name, what);
  std::ranges::move(std::exchange(accepted_, {}), std::back_inserter(rows.keys));
  lock.unlock();

  if (!is_submitted)
    store_.write([saves = unwritten_, address = address_, &recent = store_.accepted_keys](storage::write_txn& txn) {
      saves->write(txn, address, recent);
    });
  if (must_wait)
    store_.flush();
  return {};
}

} // namespace signet::gateway
