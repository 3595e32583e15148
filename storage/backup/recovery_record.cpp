#include "storage/backup/recovery_record.hpp"

#include "messages/util/json_struct.hpp"
#include "storage/backup/bucket_claim.hpp"
#include "storage/backup/bucket_manifest.hpp"
#include "storage/backup/encrypted_document.hpp"

namespace signet::storage {
namespace {

constexpr std::string_view recovery_kind = "signet-recovery", recovery_suffix = ".record";

struct recovery_fields {
  std::string config{}, cluster_secret{}, join_secret{}, erasures{};
  std::uint64_t index{}, own_rollbacks{};
  std::string head{};
  std::vector<std::string> all_secrets{};
  SIGNET_JSON_FIELDS(config, cluster_secret, join_secret, erasures, index, own_rollbacks, head, all_secrets)
};

std::string recovery_prefix(const cluster_id& cluster) {
  return "recovery/" + claimed_cluster(cluster).hex().substr(0, 16) + "-";
}

result<recovery_record> decode_recovery(bytes_view document, const cluster_id& cluster, const operator_key& with,
                                        const std::string& url) {
  return decrypt_document(recovery_kind, document, with, url)
      .and_then([&](const secret_bytes& text) -> result<recovery_record> {
        const auto fields = read_json_text<recovery_fields>(as_text(text.view()));
        const auto secret = digest::parse(fields.cluster_secret), join_secret = digest::parse(fields.join_secret);
        auto list = read_erasure_list(fields.erasures);
        if (!secret || !join_secret || !list || list->cluster != cluster ||
            fields.own_rollbacks > list->rollbacks.size())
          return fail(ec::corrupt);
        std::set all_secrets{*secret};
        for (const auto& each : fields.all_secrets)
          all_secrets.insert(digest::parse(each).value_or(digest{}));
        all_secrets.erase(digest{});
        return recovery_record{fields.config,
                               *secret,
                               *join_secret,
                               log_index{fields.index},
                               std::move(*list),
                               fields.own_rollbacks,
                               digest::parse(fields.head).value_or(digest{}),
                               std::move(all_secrets)};
      });
}

result<stored_recovery> read_listed_recovery(const backup_target& from, const cluster_id& cluster,
                                             const operator_key& with) {
  const auto prefix = recovery_prefix(cluster);
  const auto names = from.list(prefix, recovery_suffix);
  if (!names)
    return std::unexpected(names.error());
  constexpr std::size_t read_max = 8; // more exist only if the writers may not delete
  stored_recovery out;
  for (const auto& name : std::span{*names}.last(std::min(names->size(), read_max))) {
    const auto run = name.substr(prefix.size(), name.size() - prefix.size() - recovery_suffix.size());
    if (!is_run_name(run))
      continue;
    out.last_sequence = sequence_of(run);
    const auto document = from.get(name);
    if (!document)
      return std::unexpected(document.error());
    auto record = decode_recovery(*document, cluster, with, from.url_of(name));
    if (record) {
      if (out.record)
        merge_older_record(*record, *out.record);
      out.record = std::move(*record);
      out.read.push_back(name);
      out.newer_with_other_key.clear();
    } else if (record.error().code == ec::configuration) {
      out.newer_with_other_key = name;
    } else if (record.error().code == ec::corrupt || record.error().code == ec::malformed) {
      out.damaged.push_back(name);
    } else {
      return std::unexpected(record.error());
    }
  }
  return out;
}

} // namespace

void merge_older_record(recovery_record& into, const recovery_record& older) {
  into.erasures = merge_erasure_lists(into.erasures.cluster, {into.erasures, older.erasures});
  if (into.cluster_secret.is_zero())
    into.cluster_secret = older.cluster_secret;
  into.all_secrets.insert(older.all_secrets.begin(), older.all_secrets.end());
}

bool has_recovery(const backup_target& in, const cluster_id& cluster) {
  const auto names = in.list(recovery_prefix(cluster), recovery_suffix);
  return names && !names->empty();
}

result<stored_recovery> read_recovery(const backup_target& from, const cluster_id& cluster, const operator_key& with) {
  // A running cluster may replace a record after it was listed.
  for (int attempts = 1;; ++attempts)
    if (auto out = read_listed_recovery(from, cluster, with); out || out.error().code != ec::not_found || attempts == 5)
      return out;
}

result<std::string> write_recovery(const backup_target& to, const recovery_record& record, const operator_key& with,
                                   const stored_recovery& replaced) {
  constexpr std::uint64_t sequence_max = 99'999'999; // from there on, the time orders the records
  const auto run = new_run_name(std::min(replaced.last_sequence + 1, sequence_max), system_clock().wall());
  recovery_fields fields{
      record.config,       record.cluster_secret.hex(), record.join_secret.hex(), to_json(record.erasures).dump(),
      value(record.index), record.own_rollbacks,        record.head.hex()};
  for (const auto& each : record.all_secrets)
    fields.all_secrets.push_back(each.hex());
  const auto file = recovery_prefix(record.erasures.cluster) + run + std::string{recovery_suffix};
  auto done = encrypt_document(recovery_kind, as_bytes(to_json_text(fields)), with)
                  .and_then([&](const bytes& document) { return to.put(file, document); })
                  .transform([&] { return to.url_of(file); });
  for (const auto* names : {&replaced.read, &replaced.damaged})
    for (const auto& name : *names)
      if (!done || !to.remove(name))
        return done;
  return done;
}

} // namespace signet::storage
