// signet bucket, and signet verify for a bucket.
#include "tools/cli/backup/bucket_command.hpp"

#include "storage/backup/backup_catalog.hpp"
#include "storage/backup/bucket_reader.hpp"
#include "storage/backup/directory_owner.hpp"
#include "storage/backup/takeover.hpp"
#include "storage/lmdb/map_fault.hpp"
#include "storage/views/file_bucket.hpp"
#include "tools/cli/backup/archives.hpp"
#include "tools/cli/backup/backup_output.hpp"
#include "tools/cli/unlocking.hpp"

#include <iostream>
#include <nlohmann/json.hpp>

namespace signet::cli {
namespace {

struct bucket_flags {
  std::string location, data = "signet-data";
  bool yes = false;
};

status list_series(storage::s3::client& bucket, storage::bucket_series series, const common_flags& common) {
  const auto* kind = series == storage::bucket_series::backups ? "backup" : "archive";
  return storage::list_entries(bucket, series).transform([&](const std::vector<storage::bucket_entry>& entries) {
    for (const auto& each : entries) {
      const auto url = bucket.where().url_of(each.name);
      const auto time = value(storage::start_of(each.run));
      if (common.json)
        print({{"kind", kind}, {"file", url}, {"time_ms", time}, {"complete", each.is_complete}});
      else
        std::cout << utc_text(time) << "  " << harmless(url) << "\n";
    }
  });
}

status list_bucket(const bucket_flags& flags, const common_flags& common) {
  auto bucket = storage::s3::client::open(flags.location, storage::s3::process_variables());
  return bucket.and_then([&](auto&) { return list_series(*bucket, storage::bucket_series::backups, common); })
      .and_then([&] { return list_series(*bucket, storage::bucket_series::archives, common); });
}

std::string takeover_consequences() {
  return "After " + std::to_string(storage::takeover_keep_days) +
         " days, this cluster deletes the previous owner's file objects, including files sent after the backup.\n"
         "It deletes those of a file that it erases or expires at once, and applies its --backups rule to all "
         "backups.\n"
         "To undo a takeover, stop this cluster, and run the same command with --yes on the previous owner.";
}

void print_takeover(const std::string& url, const storage::takeover_result& done, const common_flags& common) {
  if (common.json)
    print({{"location", url}, {"epoch", done.epoch}, {"changed", done.has_changed}});
  else if (!done.has_changed)
    std::cout << "this cluster already owns " << harmless(url) << " (epoch " << done.epoch
              << "); nothing was changed\n";
  else
    std::cout << "this cluster now owns " << harmless(url) << " (epoch " << done.epoch
              << "); the previous owner can no longer write or delete there.\n"
              << takeover_consequences() << "\n";
}

void print_directory_takeover(const std::string& path, bool has_changed, const common_flags& common) {
  if (common.json)
    print({{"location", path}, {"changed", has_changed}});
  else
    std::cout << "this cluster " << (has_changed ? "now" : "already") << " owns " << harmless(path)
              << "; no other copy of it can write backups there.\n"
              << "If the previous owner has run since the restore, move its later backups away, and repeat its "
                 "erasures here.\n";
}

status take_over_and_report(const bucket_flags& flags, const common_flags& common) {
  storage::exit_on_map_fault(flags.data);
  const auto target = storage::backup_target::open(flags.location);
  const auto unlocked = target.and_then([&](auto&) { return unlock_data(flags.data, common); });
  return unlocked
      .and_then([&](const unlocked_data& it) { return take_over_location(*target, flags.data, it.key, flags.yes); })
      .transform([&](const storage::takeover_result& done) {
        if (auto* const bucket = target->bucket())
          print_takeover(bucket->where().url_of(), done, common);
        else
          print_directory_takeover(flags.location, done.has_changed, common);
      });
}

status verify_backup(const storage::bucket_source& source, const operator_key& key, const common_flags& common) {
  const auto entry = source.choose_backup();
  const auto backup = entry.and_then([&](const auto& chosen) { return source.read(chosen, key); });
  if (!backup)
    return std::unexpected(backup.error());
  const auto& manifest = backup->manifest();
  if (auto whole = storage::read_back(*backup); !whole)
    return whole;
  const auto url = source.bucket->where().url_of(entry->name);
  auto summary = manifest_json(manifest);
  summary["file"] = url;
  if (common.json)
    print(summary);
  else
    std::cout << harmless(url) << "\n  head " << head_text(manifest) << "\n  contents as of "
              << utc_text(value(manifest.time)) << "; every object is intact\n  "
              << (manifest.holds_keys() ? "with the keys of node " + harmless(manifest.node) : "without keys")
              << (manifest.stated_scope && !manifest.stated_scope->files ? "; without files\n" : "\n");
  if (manifest.files_missing > 0)
    return fail_explained(ec::unavailable, "cannot restore all files, because the backup is incomplete: it lacks " +
                                               files_text(manifest.files_missing));
  return {};
}

} // namespace

result<storage::takeover_result> take_over_location(const storage::backup_target& target, const std::string& data,
                                                    const std::shared_ptr<const data_key>& key, bool is_confirmed) {
  const auto who = storage::claimant_of(data, key);
  if (!who)
    return std::unexpected(who.error());
  auto* const bucket = target.bucket();
  if (bucket == nullptr)
    return storage::take_over_directory(target, *who, is_confirmed).transform([](bool has_changed) {
      return storage::takeover_result{.has_changed = has_changed};
    });
  return storage::read_logged_claim(data, key, bucket->where().url_of()).and_then([&](const auto& logged) {
    return storage::take_over_prefix(*bucket, *who, logged, is_confirmed);
  });
}

int verify_bucket(const std::string& url, storage::archive_reading how, const common_flags& common) {
  const auto source = storage::bucket_source::open(url, storage::s3::process_variables());
  const auto backups = source.and_then([](const auto& in) { return in.entries(storage::bucket_series::backups); });
  const auto archives =
      backups.and_then([&](const auto&) { return source->entries(storage::bucket_series::archives); });
  if (!archives)
    return report(archives.error(), common);
  if (backups->empty() && archives->empty())
    return report({ec::not_found, "cannot find a backup or an archive in " + url, error_cause::explained}, common);
  if (archives->empty() && !(how.heads.empty() && how.checkpoints.empty()))
    return report(
        {ec::configuration, "--head and --checkpoint apply to archives; for a backup, use signet restore --head"},
        common);
  const auto key_file = key_file_of(common);
  auto key = read_operator_key(key_file.empty() ? "-" : key_file, "passphrase of " + url);
  const auto checked = key.and_then(
      [&](const auto& with) { return backups->empty() ? status{} : verify_backup(*source, with, common); });
  if (!checked) {
    const int code = report(checked.error(), common);
    return checked.error().code == ec::corrupt ? static_cast<int>(storage::verify_level::needs_resync) : code;
  }
  const auto shared_key = std::make_shared<const operator_key>(std::move(*key));
  return verify_archives(archives_in(*source, *archives, shared_key), std::move(how), common);
}

void add_bucket_commands(CLI::App& app, invocation& call) {
  auto flags = std::make_shared<bucket_flags>();
  auto* group = app.add_subcommand("bucket", "Manage backups and archives in S3 object storage");
  group->require_subcommand(1);
  const auto add = [&](const char* name, const char* description, auto run) {
    auto* command = group->add_subcommand(name, description);
    command->add_option("LOCATION", flags->location, "s3://BUCKET/PREFIX")->required();
    add_json(*command, call);
    command->callback([flags, &call, run] {
      const auto done = run(*flags, call.flags);
      call.code = done ? exit_good : report(done.error(), call.flags);
    });
    return command;
  };
  example(*add("list", "List the backups and archives below a prefix, oldest first", list_bucket),
          "signet bucket list s3://backups/signet");
  auto* take_over = add(
      "take-over",
      "Make a restored cluster the owner of a prefix, and fence the previous owner; never use it in a trial restore",
      take_over_and_report);
  take_over->get_option("LOCATION")->description("s3://BUCKET/PREFIX, or the directory of the scheduled backups");
  add_data(*take_over, flags->data);
  add_key_file(*take_over, call);
  take_over->add_flag(
      "--yes", flags->yes,
      "Take over even if the owner has written within the last five minutes; a directory always needs it");
  example(*take_over, "signet bucket take-over s3://backups/signet --data signet-data");
  take_over->footer(takeover_consequences() + "\n\n" + take_over->get_footer());
}

} // namespace signet::cli
