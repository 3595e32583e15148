#include "tools/cli/backup/recovery_update.hpp"

#include "storage/backup/backup_catalog.hpp"
#include "storage/backup/bucket_claim.hpp"
#include "storage/backup/directory_owner.hpp"
#include "storage/log/event_log.hpp"
#include "storage/setup/bucket_variables.hpp"
#include "storage/setup/cluster_keys.hpp"
#include "storage/setup/settings.hpp"
#include "storage/views/ask_store.hpp"
#include "storage/views/read.hpp"
#include "tools/cli/backup/bot_secret.hpp"
#include "tools/cli/backup/erasure_export.hpp"
#include "tools/cli/unlocking.hpp"

namespace signet::cli {
namespace {

/// A node that lacks the secret of the bots must not replace the only copy.
void update_secret(storage::recovery_record& record, const storage::read_txn& txn, const storage::backup_options& how) {
  auto loaded = load_cluster_secret({how.data / "keys", how.encrypted_by});
  const auto secret = loaded ? std::optional{std::move(*loaded)} : std::nullopt;
  if (!secret)
    return;
  digest own;
  secret->copy_to(own.raw);
  record.all_secrets.insert(own);
  if (!lacks_bot_secret(txn, secret))
    record.cluster_secret = own;
}

/// A file that is being edited must neither replace a valid one nor delay the erasures.
status update_config(storage::recovery_record& record, const std::string& file, const std::string& node) {
  if (file.empty())
    return {};
  return read_settings_text(file).and_then([&](const std::string& text) {
    return parse_settings(text, file, node, signet_environment()).transform([&](const node_settings&) {
      record.config = text;
    });
  });
}

digest hash_at(const storage::environment& store, log_index index) {
  const auto txn = store.read();
  const auto found = index == log_index{} ? std::nullopt : storage::event_log::find_linked(txn, index);
  return found ? found->hash : digest{};
}

/// A backup can outlive its TTL, and needs the erasures since its time even if the log has pruned them.
void forget_unneeded(storage::erasure_list& list, wall_ms pruned_before, const std::string& location) {
  const auto backups = pruned_before > list.since ? storage::list_backups(location) : fail(ec::not_found);
  if (!backups)
    return;
  for (const auto& each : *backups)
    pruned_before = std::min(pruned_before, each.time);
  std::erase_if(list.erasures,
                [&](const erasure& each) { return each.what != erasure::kind::person && each.time < pruned_before; });
  list.since = std::max(list.since, pruned_before);
}

status update_erasures(storage::recovery_record& record, const storage::environment& store, const std::string& data,
                       const std::string& location, bool may_continue) {
  const auto applied = storage::read_applied(store.read()).index;
  const bool continues = may_continue && !record.head.is_zero() && hash_at(store, record.index) == record.head;
  auto own = continues ? record.erasures : storage::erasure_list{};
  own.rollbacks.resize(continues ? record.own_rollbacks : 0);
  return export_current_erasures(store, data, continues ? record.index : log_index{}, own)
      .transform([&](const storage::erasure_list& current) {
        forget_unneeded(record.erasures, current.since, location);
        record.erasures.revoked.time = {}; // the present state counts, even if the clock was set back
        record.own_rollbacks = storage::merge_erasure_lists(current.cluster, {current}).rollbacks.size();
        record.erasures = storage::merge_erasure_lists(current.cluster, {current, record.erasures});
        record.index = applied;
        record.head = hash_at(store, applied);
      });
}

status check_same_secret(const std::string& given, const std::string& configured) {
  const auto one = read_operator_key(given, "passphrase of this backup"),
             other = read_operator_key(configured, "recovery secret");
  const auto lock = one.and_then(
      [](const operator_key& key) { return key.lock(data_key::generate(system_random()), system_random()); });
  if (!lock || !other || other->unlock(*lock))
    return {};
  return fail(ec::configuration, given + " is not the recovery secret of this location, which is in " + configured +
                                     "; leave out --passphrase-file");
}

bool is_same_location(const std::filesystem::path& one, const std::filesystem::path& other) {
  std::error_code not_a_directory;
  return one / "" == other / "" || std::filesystem::equivalent(one, other, not_a_directory);
}

} // namespace

result<storage::backup_target> open_owned_location(const std::string& location, const storage::backup_options& how) {
  if (how.locked_with == nullptr)
    return fail(ec::configuration,
                "the recovery record holds the cluster secret, so it is encrypted; give --passphrase-file FILE");
  return storage::backup_target::open(location).and_then([&](const storage::backup_target& target) {
    const auto acquire = [&](const auto& who) {
      return target.bucket() == nullptr ? storage::acquire_directory(target, who)
                                        : storage::s3::acquire(*target.bucket(), who).transform([](const auto&) {});
    };
    return storage::claimant_of(how.data, how.encrypted_by).and_then(acquire).transform([&] { return target; });
  });
}

result<std::string> adopt_schedule(const std::string& location, const storage::backup_options& how,
                                   const std::string& config, const std::string& passphrase_file) {
  const auto settings = storage::ask_store(how.data, how.encrypted_by, [&](const storage::read_txn& txn) {
                          return storage::begin_manifest(txn, how);
                        }).and_then([](const auto& manifest) {
                            return manifest;
                          }).and_then([&](const storage::backup_manifest& own) {
    return load_settings(config, own.node, signet_environment());
  });
  if (!settings || !is_same_location(location, settings->backup.location))
    return settings.transform([&](const auto&) { return passphrase_file; });
  if (!settings->s3.credentials_file.empty())
    ::unsetenv("AWS_ACCESS_KEY_ID");
  for (const auto& [name, content] : bucket_variables(settings->s3))
    ::setenv(name.c_str(), content.c_str(), 1);
  const auto& configured = settings->backup.passphrase_file;
  if (passphrase_file.empty())
    return configured;
  // A pipe or a prompt can be read only once.
  return (std::filesystem::is_regular_file(passphrase_file) ? check_same_secret(passphrase_file, configured) : status{})
      .transform([&] { return passphrase_file; });
}

result<saved_record> update_recovery_record(const std::string& location, const storage::backup_options& how,
                                            const std::string& config, bool is_incremental) try {
  const auto target = open_owned_location(location, how);
  const auto store = target.and_then([&](const auto&) {
    return storage::environment::open({.directory = how.data, .read_only = true, .encrypted_by = how.encrypted_by},
                                      storage::all_tables());
  });
  const auto node = store.and_then([&](const auto& opened) { return storage::begin_manifest(opened->read(), how); });
  const auto stored = node.and_then(
      [&](const auto& found) { return storage::read_recovery(*target, found.cluster, *how.locked_with); });
  if (!stored)
    return std::unexpected(stored.error());
  auto record = stored->record.value_or(storage::recovery_record{});
  record.join_secret = random_id<digest>(system_random());
  update_secret(record, (*store)->read(), how);
  const auto has_config = update_config(record, config, node->node);
  return update_erasures(record, **store, how.data, location, is_incremental)
      .and_then([&] { return storage::write_recovery(*target, record, *how.locked_with, *stored); })
      .and_then([&](const std::string& url) {
        return has_config.transform([&] {
          return saved_record{record, url, stored->last_sequence == 0, !stored->newer_with_other_key.empty()};
        });
      });
} catch (const storage::storage_failure& failure) {
  return std::unexpected(failure.why());
}

} // namespace signet::cli
