#include "storage/backup/bucket_claim.hpp"

#include "messages/envelope/labels.hpp"
#include "storage/file_bucket/placement.hpp"
#include "storage/log/event_log.hpp"
#include "storage/metadata/rows.hpp"
#include "storage/retention/restores.hpp"
#include "storage/views/ask_store.hpp"
#include "storage/views/read.hpp"

#include <thread>

namespace signet::storage {
namespace {

/// Hashed again, so that the bucket cannot compare it with a head that was published elsewhere.
std::optional<digest> anchor_hash(const read_txn& txn, log_index index) {
  const auto found = event_log::find_linked(txn, index);
  return found ? std::optional{hash(label::backup, {as_bytes("record"), found->hash.view()})} : std::nullopt;
}

/// A record that has been pruned cannot be compared, and then the lineage alone decides.
bool holds_anchor(const read_txn& txn, const s3::log_anchor& anchor) {
  return anchor.index <= event_log::find_head(txn).index &&
         anchor_hash(txn, anchor.index).value_or(anchor.record) == anchor.record;
}

result<s3::claim> claim_of(const read_txn& txn, const std::filesystem::path& data) {
  const auto identity = find_identity(txn);
  const auto applied = read_applied(txn).index;
  const auto record = applied == log_index{} ? std::nullopt : anchor_hash(txn, applied);
  if (!identity || !record)
    return fail(ec::not_found, data.string() + " contains no store that has ever been started");
  if (is_on_hold(txn))
    return fail(ec::configuration, data.string() + " was restored and is on hold. If it replaces the original cluster, "
                                                   "start it, and run: signet cluster go-live");
  return s3::claim{claimed_cluster(identity->cluster), read_lineage(txn, identity->cluster), {applied, *record}};
}

} // namespace

digest claimed_cluster(const cluster_id& cluster) { return hash(label::backup, {as_bytes("cluster"), cluster.view()}); }

digest read_lineage(const read_txn& txn, const cluster_id& cluster) {
  const auto event = find_newest_event(txn, security_kind::restore);
  const auto index = event ? event->key.index : log_index{};
  const auto time = event ? event->event.time : wall_ms{};
  return hash(label::backup, {as_bytes("lineage"), cluster.view(), big_endian(value(index)), big_endian(value(time))});
}

result<s3::claimant> claimant_of(const std::filesystem::path& data, std::shared_ptr<const data_key> encrypted_by) {
  const auto has_record = [=](const s3::log_anchor& anchor) {
    const auto compare = [&](const read_txn& txn) { return holds_anchor(txn, anchor); };
    return ask_store(data, encrypted_by, compare).value_or(false);
  };
  return ask_store(data, encrypted_by, [&](const read_txn& txn) { return claim_of(txn, data); })
      .and_then([](result<s3::claim> found) { return found; })
      .transform([&](const s3::claim& self) {
        return s3::claimant{self, has_record};
      });
}

result<s3::claimant> claimant_of(const environment& store, const std::filesystem::path& data) {
  const auto has_record = [&store](const s3::log_anchor& anchor) {
    for (int waits = 0; waits < 50 && event_log::find_head(store.read()).index < anchor.index; ++waits)
      std::this_thread::sleep_for(std::chrono::milliseconds{20});
    return holds_anchor(store.read(), anchor);
  };
  return claim_of(store.read(), data).transform([&](const s3::claim& self) { return s3::claimant{self, has_record}; });
}

result<logged_claim> read_logged_claim(const std::filesystem::path& data,
                                       const std::shared_ptr<const data_key>& encrypted_by, const std::string& url) {
  auto read = ask_store(data, encrypted_by, [&](const read_txn& txn) -> result<logged_claim> {
    const auto files = read_file_bucket(txn);
    return files.location == url ? logged_claim{files.epoch, is_claimed(txn, files)} : logged_claim{};
  });
  return std::move(read).and_then([](result<logged_claim> found) { return found; });
}

} // namespace signet::storage
