#include "gateway/replication/cluster_replica.hpp"

#include "gateway/store/state_backup.hpp"
#include "gateway/store/stored_lane.hpp"
#include "messages/envelope/labels.hpp"
#include "messages/util/hooks.hpp"

namespace signet::gateway {
namespace {

using client_core::in;

/// Nothing: the cluster has no such row.
std::optional<bytes> replicated_value(storage::table_ref where, std::optional<bytes_view> row) {
  if (!row || where.slot == table::taken.slot || where.slot == table::format.slot)
    return std::nullopt;
  return where.slot == table::lanes.slot ? replicated_lane(*row) : to_bytes(*row);
}

/// Their rows are almost always new, and it is slow to find that a row is absent.
bool is_table_of_keys(storage::table_ref where) {
  return where.slot == table::keys.slot || where.slot == table::key_expiry.slot || where.slot == table::replies.slot;
}

/// topic_log.hpp describes these rows.
bool holds_shared_publishes(std::uint8_t slot, bytes_view key) {
  return slot == table::topics.slot && key.size() > account_id::size;
}

} // namespace

result<slot_owners> load_state(state_link& link, const row_codec& codec, std::optional<std::uint64_t> epoch,
                               storage::environment& into) {
  slot_owners owners;
  std::vector<row_change> page;
  const auto store_page = [&] {
    auto txn = into.write();
    apply_changes(txn, std::exchange(page, {}));
    txn.commit();
  };
  std::size_t page_bytes = 0;
  const auto check = [&](const admin::gateway_status& now) {
    if (page_bytes > 8 << 20 && std::exchange(page_bytes, 0) > 0)
      store_page();
    return epoch.value_or(now.epoch) == now.epoch ? status{} : fail(ec::taken_over, "the lease has changed");
  };
  const auto visit = [&](const gateway_row& each) {
    return codec.open(each).transform([&](plain_row row) {
      const auto where = all_tables.at(row.slot);
      if (!each.owner.is_zero())
        owners[account_of_row(where, row.key)] = each.owner;
      page_bytes += each.value.size();
      page.push_back({row_change::kind::put, where, std::move(row.key), std::move(row.value)});
    });
  };
  return read_rows(link, storage::gateway_section::state, {}, check, visit).transform([&] {
    store_page();
    return std::move(owners);
  });
}

cluster_replica::cluster_replica(state_link& link, const row_codec& codec, const admin::gateway_status& claimed)
    : link_{link}, codec_{codec}, claimed_{claimed}, sequence_{claimed.epoch}, renewed_{in({})} {
  link_.set_fence({static_cast<std::uint16_t>(claimed_.number), static_cast<std::uint32_t>(sequence_)});
}

status cluster_replica::load(storage::environment& into) {
  return load_state(link_, codec_, claimed_.epoch, into).transform([&](slot_owners found) {
    owners_ = std::move(found);
    auto txn = into.write();
    const auto marker = row_key({}); // for the gateway as a whole
    const auto known = find_row(txn, table::restores, marker);
    if ((known ? row_reader{*known}.number() : 0) == claimed_.restored_ms)
      return;
    txn.observe(this);
    skip_packet_ids(txn);
    txn.put(table::restores, marker, big_endian(claimed_.restored_ms));
    txn.observe(nullptr);
    txn.commit();
  });
}

void cluster_replica::changes(const storage::read_txn& txn, storage::table_ref where, bytes_view key,
                              std::optional<bytes_view> to) {
  if (where.slot == table::taken.slot)
    return;
  if ((to && is_table_of_keys(where)) ||
      replicated_value(where, find_row(txn, where, key)) != replicated_value(where, to))
    record(where, key, to);
}

void cluster_replica::record(storage::table_ref where, bytes_view key, std::optional<bytes_view> to) {
  if (where.slot == table::accounts.slot && to)
    owners_[account_of_row(where, key)] = row_reader{*to}.fixed<permalink>();
  changed_[{where.slot, to_bytes(key)}] = replicated_value(where, to);
}

gateway_update cluster_replica::update(gateway_update::kind what) const {
  return {.what = what, .gateway = codec_.gateway(), .epoch = claimed_.epoch};
}

/// To redact a replaced row, a node rewrites the entry that holds it. Many publishes therefore get an entry of their
/// own, apart from the positions and deliveries that the next save replaces.
std::vector<gateway_update> cluster_replica::encode_changes() {
  constexpr std::size_t update_bytes_max = 384 << 10, row_overhead_bytes = 96, mixed_bytes_max = 32 << 10;
  std::vector<gateway_update> out;
  std::size_t size_bytes = 0;
  const auto with_room = [&](std::size_t value_bytes) -> gateway_update& {
    size_bytes += row_overhead_bytes + value_bytes;
    if (out.empty() || size_bytes > update_bytes_max ||
        out.back().puts.size() + out.back().erasures.size() == gateway_update::rows_max) {
      out.push_back(update(gateway_update::kind::save));
      size_bytes = row_overhead_bytes + value_bytes;
    }
    return out.back();
  };
  std::vector<gateway_row> publishes, others;
  for (auto& [place, content] : std::exchange(changed_, {})) {
    const auto& [slot, key] = place;
    const auto found = owners_.find(account_of_row(all_tables.at(slot), key));
    const auto owner = found == owners_.end() ? permalink{} : found->second;
    if (content)
      codec_.append_parts(holds_shared_publishes(slot, key) ? publishes : others, owner,
                          {slot, key, std::move(*content)});
    else
      with_room(0).erasures.push_back({owner, codec_.name_of(slot, key)});
  }
  for (auto& each : others)
    with_room(each.value.size()).puts.push_back(std::move(each));
  const auto add_size = [](std::size_t sum, const gateway_row& each) { return sum + each.value.size(); };
  if (std::ranges::fold_left(publishes, 0UZ, add_size) > mixed_bytes_max)
    size_bytes = update_bytes_max;
  for (auto& each : publishes)
    with_room(each.value.size()).puts.push_back(std::move(each));
  return out;
}

void cluster_replica::save(std::vector<std::function<void()>> on_durable, bool precedes_batch) {
  const auto frame = precedes_batch ? gateway_frame::kind::write_before_batch : gateway_frame::kind::write;
  auto updates = encode_changes();
  const std::lock_guard lock{mutex_};
  for (auto& each : updates) {
    each.sequence = ++sequence_;
    each.has_more = &each != &updates.back();
    has_unconfirmed_ = true;
    post(pending_.emplace_back(sequence_, gateway_updated_entry(each)).entry, frame);
  }
  if (!SIGNET_BUG("BATCH_OVERTAKES_SAVE"))
    link_.set_fence({static_cast<std::uint16_t>(claimed_.number), static_cast<std::uint32_t>(sequence_)});
  if (!pending_.empty() && !SIGNET_BUG("UNCONFIRMED_SAVE_COUNTS"))
    return void(std::ranges::move(on_durable, std::back_inserter(pending_.back().on_durable)));
  for (const auto& each : on_durable)
    each();
}

/// A failure may be reported at once, so its handler must not take the lock.
void cluster_replica::post(const bytes& entry, gateway_frame::kind as) {
  link_.post(as, entry, [weak = weak_from_this()](const result<state_answer>& answer) {
    const auto self = weak.lock();
    if (self && (!answer || !answer->status.error.empty()))
      self->must_repeat_ = true;
    if (self && answer)
      self->take(answer->status);
  });
}

void cluster_replica::take(const admin::gateway_status& now) {
  if (now.epoch > claimed_.epoch)
    is_taken_over_ = true;
  if (now.restored_ms > claimed_.restored_ms)
    is_restored_ = true;
  if (now.written != 0)
    full_until_ = now.is_disk_full ? in(std::chrono::seconds{5}) : client_core::deadline{};
  if (now.epoch != claimed_.epoch || now.restored_ms != claimed_.restored_ms)
    return;
  const std::lock_guard lock{mutex_};
  for (; !pending_.empty() && pending_.front().sequence <= now.sequence; pending_.pop_front())
    for (const auto& each : pending_.front().on_durable)
      each();
  has_unconfirmed_ = !pending_.empty();
}

result<admin::gateway_status> cluster_replica::renew() {
  const auto asked_at = in({});
  return accepted(link_.ask(gateway_frame::kind::status, {})).transform([&](const admin::gateway_status& now) {
    take(now);
    if (now.epoch != claimed_.epoch || !is_current())
      return now;
    if (now.challenge == 0)
      renewed_ = asked_at;
    else
      post(gateway_updated_entry(update(gateway_update::kind::answer)));
    if (const std::lock_guard lock{mutex_}; must_repeat_.exchange(false))
      for (const auto& each : pending_)
        post(each.entry);
    return now;
  });
}

status cluster_replica::release() {
  return accepted(link_.write(update(gateway_update::kind::release))).transform([](const auto&) {});
}

bool cluster_replica::is_current() const {
  return !is_taken_over_ && !is_restored_ && in({}) < renewed_.load() + lease_period;
}

bool cluster_replica::is_responsive() const { return is_current() && in({}) < renewed_.load() + lease_period / 4; }

std::string_view cluster_replica::loss() const {
  return is_restored_     ? "the cluster was restored"
         : is_taken_over_ ? "another process has taken over"
                          : "no node with a quorum has answered for 4 s";
}

} // namespace signet::gateway
