// signet backups
#include "tools/cli/backup/backup_output.hpp"
#include "tools/cli/backup/backup_source.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/unlocking.hpp"

#include <fmt/format.h>
#include <iostream>

namespace signet::cli {
namespace {

struct listing_flags {
  std::string location, passphrase_file;
  bool verify = false;
};

void show_backup(const std::string& url, const storage::backup_manifest& manifest, const common_flags& common) {
  if (common.json) {
    auto out = manifest_json(manifest);
    out.update({{"kind", "backup"}, {"file", url}});
    return print(out);
  }
  auto parts = fmt::format("{}", fmt::join(manifest.scope().names(), ", "));
  std::ranges::replace(parts, '_', ' ');
  std::cout << utc_text(value(manifest.time)) << "  " << harmless(url) << "\n  restores: " << parts
            << (manifest.files_missing > 0 ? "; incomplete, it lacks " + files_text(manifest.files_missing) : "")
            << "\n  node " << harmless(manifest.node) << " of cluster " << manifest.cluster.hex()
            << (manifest.lock.empty() ? ", not encrypted" : ", encrypted") << "\n  head " << head_text(manifest)
            << "\n";
  if (manifest.restored != wall_ms{})
    std::cout << "  taken of the cluster that was restored at " << utc_text(value(manifest.restored)) << "\n";
}

void show_record(const std::optional<storage::recovery_record>& record, const common_flags& common) {
  if (record && common.json)
    print({{"kind", "recovery_record"},
           {"time_ms", value(record->erasures.time)},
           {"config", !record->config.empty()},
           {"cluster_secret", !record->cluster_secret.is_zero()},
           {"erasures", record->erasures.erasures.size()}});
  else if (record)
    std::cout << utc_text(value(record->erasures.time))
              << "  recovery record\n  restores: " << (record->config.empty() ? "" : "cluster.conf, ")
              << (record->cluster_secret.is_zero() ? "" : "cluster secret, ") << "erasure list ("
              << record->erasures.erasures.size() << ")\n";
  else if (!common.json)
    std::cout << "there is no recovery record; scheduled backups and signet backup --config write one\n";
}

status show_continuation(const std::string& location, const storage::backup_manifest& newest,
                         const common_flags& common) {
  const auto find_chain = [&](const auto& in) { return storage::find_segment_chain(in, newest); };
  return storage::backup_target::open(location).and_then(find_chain).transform([&](const auto& chain) {
    if (chain.has_gap)
      print_warning("warning: a segment of the continuous backup is missing, so a restore cannot reach the later ones");
    if (chain.segments.empty())
      return;
    const auto& last = chain.segments.back();
    if (common.json)
      print({{"kind", "continuous_backup"},
             {"time_ms", value(last.time)},
             {"index", value(last.last)},
             {"segments", chain.segments.size()}});
    else
      std::cout << utc_text(value(last.time)) << "  continuous backup\n  restores: log up to index " << value(last.last)
                << ", and its files\n";
  });
}

int list_all_backups(const listing_flags& flags, const common_flags& common) {
  const auto all = storage::list_backups(flags.location);
  if (!all || all->empty())
    return report(all ? error{ec::not_found, "cannot find a backup in " + flags.location, error_cause::explained}
                      : all.error(),
                  common);
  const bool is_bucket = storage::s3::is_location(flags.location);
  const bool needs_key = is_bucket || !flags.passphrase_file.empty() || !key_file_of(common).empty();
  const auto key = needs_key ? read_backup_key(flags.passphrase_file, common) : fail(ec::not_found);
  if (needs_key && !key)
    return report(key.error(), common);
  int code = exit_good;
  std::optional<storage::backup_manifest> newest;
  for (const auto& each : *all) {
    if (const auto backup = storage::open_backup(each, key ? &*key : nullptr)) {
      show_backup(each.url, backup->manifest(), common);
      newest = backup->manifest();
    } else {
      code = report(backup.error(), common);
    }
  }
  const auto location = storage::location_of(all->back());
  if (const auto shown = newest ? show_continuation(location, *newest, common) : status{}; !shown)
    code = report(shown.error(), common);
  if (!key || !newest)
    return code;
  const auto record = find_recovery_record(location, newest->cluster, *key, {.is_required = false});
  if (!record)
    return report(record.error(), common);
  show_record(*record, common);
  return code;
}

status read_back_with_segments(const backup_source& from) {
  const auto whole = storage::read_back(from.backup);
  if (!whole || !from.later)
    return whole;
  return from.later->read_log({[](const auto&) {}, [](const auto&) {}, [](auto, auto) { return true; }}).and_then([&] {
    return from.later->read_files([](bytes_view) { return status{}; });
  });
}

int verify_newest_backup(const listing_flags& flags, const common_flags& common) {
  const auto chosen = storage::choose_backup(flags.location);
  const auto source = chosen.and_then([&](const auto& one) {
    const auto until = one.url == flags.location ? std::nullopt : std::optional{storage::newest_time};
    return open_backup_source(one.url, flags.passphrase_file, common, {}, until);
  });
  if (const auto whole = source.and_then(read_back_with_segments); !whole)
    return report(whole.error(), common);
  show_backup(chosen->url, source->backup.manifest(), common);
  if (!chosen->is_complete)
    return exit_refused;
  if (!common.json) {
    show_record(source->record, common);
    std::cout << paint(colour::green, "verify OK") << (source->later ? "  including the continuous backup" : "")
              << "\n";
  }
  return exit_good;
}

} // namespace

void add_backups_command(CLI::App& app, invocation& call) {
  auto flags = std::make_shared<listing_flags>();
  auto* command = app.add_subcommand("backups", "List backups, oldest first, with what each can restore");
  command->add_option("LOCATION", flags->location, "Directory, s3://BUCKET/PREFIX, or one backup")->required();
  command
      ->add_option("--passphrase-file", flags->passphrase_file,
                   "Key file or passphrase file of the backups; a bucket and the recovery record need it")
      ->option_text("FILE");
  command->add_flag("--verify", flags->verify, "Read the newest complete backup back, and authenticate all of it");
  add_key_file(*command, call);
  add_json(*command, call);
  example(*command, "signet backups node.backup");
  command->callback(
      [flags, &call] { call.code = (flags->verify ? verify_newest_backup : list_all_backups)(*flags, call.flags); });
}

} // namespace signet::cli
