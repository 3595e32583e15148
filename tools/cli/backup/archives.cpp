#include "tools/cli/backup/archives.hpp"

#include "messages/admin/cluster.hpp"
#include "storage/lmdb/map_fault.hpp"
#include "tools/cli/ask_node.hpp"
#include "tools/cli/backup/bucket_upload.hpp"
#include "tools/cli/unlocking.hpp"

#include <fmt/format.h>
#include <iostream>
#include <nlohmann/json.hpp>

namespace signet::cli {
namespace {

namespace fs = std::filesystem;

/// Asks for the passphrase once, when the first locked one comes.
class archive_opener {
public:
  explicit archive_opener(const common_flags& common) : key_file_{key_file_of(common)} {}

  result<storage::backup_reader> open(const fs::path& file) {
    auto from = storage::backup_reader::open(file);
    if (from && from->manifest().size_bytes(storage::backup_part_kind::tree) == 0)
      return fail(ec::configuration, "this is a backup, not an archive; check it with signet restore");
    if (!from || !from->locked())
      return from;
    if (!key_)
      key_ = read_operator_key(key_file_.empty() ? "-" : key_file_, "passphrase of this archive");
    return key_.and_then([&](const operator_key& with) { return from->unlock(with); }).transform([&] {
      return std::move(*from);
    });
  }

private:
  std::string key_file_;
  result<operator_key> key_ = fail(ec::not_found);
};

result<storage::archive_summary> read_source(const archive_source& file, storage::archive_reading& how) {
  return file.open().and_then([&](const storage::backup_reader& from) {
    return storage::read_archive(
        from.manifest().cluster, from.manifest().parts.size(), [&](std::size_t part) { return from.read(part); }, how);
  });
}

/// The file itself, or those in a directory that is no data directory, oldest first.
std::vector<fs::path> archive_files_in(const fs::path& place) {
  std::error_code failed;
  if (fs::is_regular_file(place, failed) && place.extension() != ".mdb")
    return {place};
  std::vector<fs::path> out;
  if (!fs::exists(place / "data.mdb", failed))
    for (const auto& each : fs::directory_iterator{place, failed})
      if (each.path().extension() == ".archive" && each.path().filename().string().starts_with("signet-"))
        out.push_back(each.path());
  std::ranges::sort(out);
  return out;
}

archive_source names_of(const fs::path& file) {
  return {file.filename().string(), file.string(), fs::absolute(file).string(), {}};
}

result<archive_sources> find_archives_in_bucket(const std::string& url, const common_flags& common) {
  const auto source = storage::bucket_source::open(url, storage::s3::process_variables());
  const auto entries = source.and_then([](const auto& in) { return in.entries(storage::bucket_series::archives); });
  if (!entries)
    return std::unexpected(entries.error());
  if (entries->empty())
    return fail_explained(ec::not_found, "cannot find an archive in " + url);
  const auto key_file = key_file_of(common);
  return read_operator_key(key_file.empty() ? "-" : key_file, "passphrase of " + url).transform([&](operator_key key) {
    return archives_in(*source, *entries, std::make_shared<const operator_key>(std::move(key)));
  });
}

/// `after`: where the file before ends.
void show_archive(const archive_source& file, const storage::archive_summary& what, std::uint64_t after,
                  const common_flags& common) {
  const auto missing = what.head.size - std::min(what.head.size, after + what.records);
  if (common.json)
    return print({{"file", file.absolute},
                  {"first", value(what.first)},
                  {"last", what.head.size},
                  {"records", what.records},
                  {"missing", missing},
                  {"cluster", what.head.cluster.hex()},
                  {"sealing_key", what.head.key.hex()},
                  {"time_ms", value(what.head.time)}});
  std::cout << harmless(file.shown) << "\n  " << what.records << " log records from " << value(what.first) << " to "
            << what.head.size << ", " << what.signatures << " signatures\n  sealed at "
            << utc_text(value(what.head.time)) << " by " << what.head.key.hex() << "\n";
  if (missing > 0)
    std::cout << "  " << missing
              << " earlier records are not here: they were pruned before they were archived, or are in another file\n";
}

struct archive_flags {
  std::string data = "signet-data", directory, passphrase_file;
  bool contents = false;
};

void show_written(const archive_source& file, const storage::archive_summary& written, log_index after,
                  const common_flags& common) {
  if (written.records > 0)
    show_archive(file, written, value(after), common);
  else
    common.json ? print({{"records", 0}}) : void(std::cout << "nothing to archive: no new records are sealed\n");
}

status archive_to_bucket(const archive_flags& flags, storage::backup_options how, const common_flags& common) {
  const auto upload = bucket_upload::open(flags.directory, storage::bucket_series::archives, how);
  if (auto begun = upload.and_then([](const auto& opened) { return opened->begin(); }); !begun)
    return begun;
  const auto& run = (*upload)->run();
  const auto& before = run.previous_archive();
  return storage::write_archive(how, before.index, before.head, flags.contents)
      .transform([&](const storage::archive_summary& written) {
        (*upload)->clean_up(wall_ms{});
        show_written({run.name(), run.url(), run.url(), {}}, written, before.index, common);
      });
}

status archive_to_directory(const archive_flags& flags, storage::backup_options how, const common_flags& common) {
  const auto files = archive_files_in(flags.directory);
  const auto before =
      files.empty()
          ? storage::backup_manifest{}
          : storage::backup_reader::open(files.back()).transform([](const auto& one) { return one.manifest(); });
  if (!before)
    return std::unexpected(before.error());
  how.file = fs::path{flags.directory} / fmt::format("signet-{:015}.archive", value(before->index) + 1);
  return storage::write_archive(how, before->index, before->head, flags.contents).transform([&](const auto& written) {
    show_written(names_of(how.file), written, before->index, common);
  });
}

status archive(const archive_flags& flags, const common_flags& common) {
  storage::exit_on_map_fault(flags.data);
  std::error_code failed;
  const bool is_bucket = storage::s3::is_location(flags.directory);
  if (!is_bucket &&
      (!fs::is_directory(flags.directory, failed) || fs::exists(fs::path{flags.directory} / "data.mdb", failed)))
    return fail(
        ec::configuration,
        flags.directory +
            " cannot hold archives; create a separate directory, preferably on a different disk from the node's data");
  // A removed node would report for ever that there is nothing to archive, while the cluster prunes its log.
  if (const auto node = ask_status(flags.data); node && node->replica.values.role == "removed")
    return std::unexpected(admin::cluster::removed_node_error());
  auto unlocked = unlock_data(flags.data, common);
  if (!unlocked)
    return std::unexpected(unlocked.error());
  if (!flags.passphrase_file.empty()) {
    auto with = read_operator_key(flags.passphrase_file, "passphrase of this archive", true);
    if (!with)
      return std::unexpected(with.error());
    unlocked->with = std::move(*with);
  }
  const storage::backup_options how{.data = flags.data,
                                    .file = {},
                                    .locked_with = unlocked->with ? &*unlocked->with : nullptr,
                                    .encrypted_by = unlocked->key};
  return is_bucket ? archive_to_bucket(flags, how, common) : archive_to_directory(flags, how, common);
}

} // namespace

archive_sources archives_in(const storage::bucket_source& source, const std::vector<storage::bucket_entry>& entries,
                            const std::shared_ptr<const operator_key>& key) {
  archive_sources out;
  for (const auto& each : entries) {
    const auto url = source.bucket->where().url_of(each.name);
    out.push_back({each.name, url, url, [=] { return source.read(each, *key); }});
  }
  return out;
}

result<archive_sources> find_archives(const std::string& place, const common_flags& common) {
  if (storage::s3::is_location(place))
    return find_archives_in_bucket(place, common);
  const auto opener = std::make_shared<archive_opener>(common);
  archive_sources out;
  for (const auto& file : archive_files_in(place))
    out.emplace_back(names_of(file)).open = [=] { return opener->open(file); };
  return out;
}

int verify_archives(const archive_sources& files, storage::archive_reading how, const common_flags& common) {
  if (!std::ranges::all_of(how.checkpoints, [](const tree_head& each) { return signet::verify(each); }))
    return report({ec::bad_signature, "a checkpoint is not signed by the key that it names"}, common);
  tree_head before;
  for (const auto& file : files) {
    how.checkpoints.push_back(before);
    const auto read = read_source(file, how);
    if (!read) {
      const int code = report(fail(read.error(), file.name + ": " + read.error().context).error(), common);
      return read.error().code == ec::corrupt || read.error().code == ec::malformed
                 ? static_cast<int>(storage::verify_level::needs_resync)
                 : code;
    }
    std::erase(how.checkpoints, before);
    show_archive(file, *read, before.size, common);
    before = read->head;
  }
  if (!how.heads.empty() || !how.checkpoints.empty())
    return report({ec::not_found, "these archives are intact, but none contains the record of a given --head or "
                                  "--checkpoint; verify the whole directory"},
                  common);
  common.json ? print({{"level", "clean"}}) : void(std::cout << paint(colour::green, "verify OK") << "\n");
  return exit_good;
}

status visit_archives(const archive_sources& files, const decltype(storage::archive_reading::visit)& visit) {
  bool more = true;
  storage::archive_reading how{
      .visit = [&](log_index index, const storage::log_record& record) { return more = visit(index, record); }};
  for (auto file = files.begin(); more && file != files.end(); ++file)
    if (const auto read = read_source(*file, how); !read)
      return std::unexpected(read.error());
  return {};
}

void add_archive_command(CLI::App& app, invocation& call) {
  auto flags = std::make_shared<archive_flags>();
  auto* command = app.add_subcommand(
      "archive", "Archive log records before they are pruned, in files that signet verify and signet log can read");
  command
      ->add_option(
          "DIRECTORY", flags->directory,
          "Existing directory, or s3://BUCKET/PREFIX; each run adds one file with the sealed records not yet archived")
      ->required();
  command->add_option("--data", flags->data, "Data directory of the node, which may be running")
      ->capture_default_str()
      ->option_text("DIR");
  command->add_flag("--contents", flags->contents,
                    "Include messages, profiles, bot state and network addresses; erasure does not affect archives");
  command
      ->add_option("--passphrase-file", flags->passphrase_file,
                   "Encrypt the archive with the passphrase in this file (default: the node's key, if it is encrypted)")
      ->check(not_empty())
      ->option_text("FILE");
  add_key_file(*command, call);
  add_json(*command, call);
  example(*command, "mkdir -p archives && signet archive archives --data signet-data");
  command->callback([flags, &call] {
    const auto done = archive(*flags, call.flags);
    call.code = done ? exit_good : report(done.error(), call.flags);
  });
}

} // namespace signet::cli
