#include "tools/cli/backup/backup_source.hpp"

#include "storage/backup/backup_history.hpp"
#include "tools/cli/client_library.hpp"
#include "tools/cli/unlocking.hpp"

namespace signet::cli {
namespace {

result<storage::stored_recovery> read_intact_recovery(const storage::backup_target& from, const cluster_id& cluster,
                                                      const operator_key& with) {
  auto stored = storage::read_recovery(from, cluster, with);
  if (stored && !stored->damaged.empty())
    return fail_explained(ec::corrupt, "the recovery record " + from.url_of(stored->damaged.back()) +
                                           " is damaged. Replace it with a good copy, or delete it; what was erased "
                                           "after the backup may then be readable again");
  return stored;
}

status add_continuation(backup_source& to, const std::string& location, storage::log_continuation::keys keys,
                        const record_options& how, std::optional<wall_ms> until) {
  const auto target = storage::backup_target::open(location);
  const auto& manifest = to.backup.manifest();
  auto chain = target.and_then([&](const auto& in) { return storage::find_segment_chain(in, manifest); });
  if (!until) {
    to.leaves_out_segments = chain && !chain->segments.empty();
    return {};
  }
  if (!chain || (chain->segments.empty() && !chain->has_gap))
    return chain.transform([](const auto&) {});
  if (!how.secret_file.empty())
    if (auto newer = read_operator_key(how.secret_file, "recovery secret"))
      keys.push_back(std::make_shared<const operator_key>(std::move(*newer)));
  return storage::log_continuation::open(*target, std::move(*chain), manifest, std::move(keys), *until)
      .transform([&](storage::log_continuation opened) { to.later.emplace(std::move(opened)); });
}

} // namespace

result<operator_key> read_backup_key(const std::string& passphrase_file, const common_flags& common) {
  const auto file = passphrase_file.empty() ? key_file_of(common) : passphrase_file;
  return read_operator_key(file.empty() ? "-" : file, "passphrase of this backup");
}

result<std::optional<storage::recovery_record>> find_recovery_record(const std::string& location,
                                                                     const cluster_id& cluster,
                                                                     const operator_key& with,
                                                                     const record_options& how) {
  const auto target = storage::backup_target::open(location);
  const auto read_with = [&](const operator_key& key) {
    return target.and_then([&](const auto& in) { return read_intact_recovery(in, cluster, key); });
  };
  auto stored = read_with(with);
  if (stored && !stored->newer_with_other_key.empty() && !how.secret_file.empty()) {
    const auto older = std::move(stored->record);
    stored = read_operator_key(how.secret_file, "recovery secret").and_then(read_with);
    if (stored && stored->record && older)
      storage::merge_older_record(*stored->record, *older);
  }
  if (!stored)
    return std::unexpected(stored.error());
  if (!stored->newer_with_other_key.empty()) {
    const auto problem = "the newest recovery record, " + target->url_of(stored->newer_with_other_key) +
                         ", has another key or is damaged, so its erasures cannot be applied";
    if (how.is_required || !how.secret_file.empty())
      return fail_explained(ec::configuration,
                            problem + ". Give signet restore the current secret with --recovery-secret-file FILE, or "
                                      "an exported list with --erasures FILE. If you have neither, move the record "
                                      "away; what was erased after the backup may then be readable again");
    print_warning("warning: " + problem);
  }
  return std::move(stored->record);
}

result<backup_source> open_backup_source(const std::string& location, const std::string& passphrase_file,
                                         const common_flags& common, const record_options& for_record,
                                         std::optional<wall_ms> until) {
  const auto chosen = storage::choose_backup_before(location, until.value_or(storage::newest_time));
  if (!chosen)
    return std::unexpected(chosen.error());
  const auto local = storage::open_backup(*chosen, nullptr);
  const auto directory =
      local.and_then([&](const auto&) { return storage::backup_target::open(storage::location_of(*chosen)); });
  const bool has_record = directory && storage::has_recovery(*directory, local->manifest().cluster);
  if (has_record && passphrase_file.empty() && key_file_of(common).empty() && !is_terminal(0))
    return fail(ec::configuration, local->locked() ? "this backup is encrypted; give --passphrase-file FILE"
                                                   : "an encrypted recovery record, which lists later erasures, is "
                                                     "beside this backup; give --passphrase-file FILE");
  const bool needs_key = has_record || storage::s3::is_location(location) || (local && local->locked());
  auto key = needs_key ? read_backup_key(passphrase_file, common) : fail(ec::not_found);
  const auto* with = key ? &*key : nullptr;
  auto backup = key || !needs_key ? storage::open_backup(*chosen, with) : std::unexpected(key.error());
  if (!backup && (key || !needs_key) && storage::is_backup_target(location))
    return fail(backup.error(),
                backup.error().context + ". signet backups lists the other backups, of which you can name one");
  if (!backup)
    return std::unexpected(backup.error());
  backup_source out{chosen->url, std::move(*backup)};
  const auto& manifest = out.backup.manifest();
  if (chosen->url != location && !until)
    until = storage::newest_time;
  if (chosen->url != location && until == storage::newest_time)
    if (const auto certain = storage::check_newest_continues_history(location, manifest, with); !certain)
      return std::unexpected(certain.error());
  auto record =
      key ? find_recovery_record(storage::location_of(*chosen), manifest.cluster, *key, for_record) : std::nullopt;
  if (!record)
    return std::unexpected(record.error());
  out.record = std::move(*record);
  const auto other =
      manifest.scope().files ? std::nullopt : storage::find_backup(location, manifest.cluster, {.files = true}, with);
  const auto add_files = [&](const std::optional<storage::listed_backup>& found) {
    const auto keep = [&](storage::backup_reader reader) { out.more_files = std::move(reader); };
    return found ? storage::open_backup(*found, with).transform(keep) : status{};
  };
  return other.and_then(add_files)
      .and_then([&] {
        storage::log_continuation::keys keys;
        if (key)
          keys.push_back(std::make_shared<const operator_key>(std::move(*key)));
        return add_continuation(out, storage::location_of(*chosen), std::move(keys), for_record, until);
      })
      .transform([&] { return std::move(out); });
}

} // namespace signet::cli
