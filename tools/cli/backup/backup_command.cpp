// signet backup

#include "messages/admin/backup.hpp"
#include "messages/admin/files.hpp"
#include "messages/admin/settings.hpp"
#include "storage/backup/backup_catalog.hpp"
#include "storage/backup/directory_owner.hpp"
#include "storage/lmdb/map_fault.hpp"
#include "storage/metadata/rows.hpp"
#include "storage/setup/encryption.hpp"
#include "storage/setup/founding.hpp"
#include "storage/setup/kept_keys.hpp"
#include "storage/backup/backup.hpp"
#include "storage/backup/old_backups.hpp"
#include "storage/backup/segment_writer.hpp"
#include "storage/views/ask_store.hpp"
#include "tools/cli/ask_node.hpp"
#include "tools/cli/backup/backup_expiry.hpp"
#include "tools/cli/backup/backup_output.hpp"
#include "tools/cli/backup/bot_secret.hpp"
#include "tools/cli/backup/bucket_upload.hpp"
#include "tools/cli/client_library.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/backup/recovery_update.hpp"
#include "tools/cli/unlocking.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <iostream>
#include <nlohmann/json.hpp>
#include <sys/resource.h>
#include <sys/stat.h>

namespace signet::cli {
namespace {

namespace fs = std::filesystem;
using namespace std::string_literals;

struct backup_flags {
  std::string data = "signet-data", file, passphrase_file, config, record_only, log_lock;
  bool with_keys = false, clear = false, without_files = false, without_tail = false, keys_kept_elsewhere = false;
  std::optional<std::uint64_t> log_after;
  std::uint64_t unless_newer_than_s = 0;
};

/// The backup expires by this time, and a restore judges its age by it. A running node knows it better than this machine.
wall_ms choose_backup_time(const std::string& data) {
  const auto said = ask_status(data);
  if (!said || !said->clock)
    return system_clock().wall();
  const auto& clock = *said->clock;
  if (clock.asks)
    std::cerr << "signet: warning: cluster time and this machine's clock differ, so the backup gets the later of the two and may expire late. "
                 "Check them with: signet clock --data " << data << "\n";
  return wall_ms{static_cast<std::uint64_t>(clock.asks ? std::max(clock.time_ms, clock.machine_ms) : clock.time_ms)};
}

/// In a directory every backup has the time as its name, or the next second that is free.
fs::path place_of(const std::string& named, wall_ms now) {
  std::error_code ignored;
  if (!fs::is_directory(named, ignored))
    return named;
  auto time = utc_text(value(now)).substr(0, 19);
  std::erase(time, ':');
  const auto file = fs::path(named) / ("signet-" + time + "Z.backup");
  return fs::exists(file, ignored) ? place_of(named, wall_ms{value(now) + 1'000}) : file;
}

/// What a backup is locked with; nothing: it is in the clear. That of an encrypted node, which `own` opens, is so only if somebody says so.
result<std::optional<operator_key>> choose_lock(const backup_flags& flags, std::optional<operator_key> own) {
  if (flags.clear && (flags.with_keys || !flags.passphrase_file.empty()))
    return fail(ec::configuration, "--plaintext cannot be used with --with-keys or --passphrase-file");
  if (flags.clear)
    return std::nullopt;
  if (flags.passphrase_file.empty() && (own || !flags.with_keys))
    return own;
  if (flags.passphrase_file.empty() && !is_terminal(0))
    return fail(ec::configuration, "--with-keys encrypts the backup, and there is no terminal to ask for the passphrase; "
                                   "give --passphrase-file FILE");
  auto with = read_operator_key(flags.passphrase_file.empty() ? "-" : flags.passphrase_file, "passphrase of this backup", true);
  return with ? result<std::optional<operator_key>>{std::move(*with)} : std::unexpected(with.error());
}

/// What a restore from this backup could not bring back, because it lacks the cluster secret.
std::vector<std::string> find_unrestorable(const storage::backup_options& how) {
  const auto secret = how.keys != nullptr ? cluster_secret_in(*how.keys) : std::nullopt;
  const auto find = [&](const storage::read_txn& txn) { return list_lost_without(txn, secret, {how.data / "keys", how.encrypted_by}); };
  return storage::ask_store(how.data, how.encrypted_by, find).value_or(std::vector<std::string>{});
}

constexpr const char* other_user_advice = "only the owner of the data directory can use its keys; run this command as that user, such as with: "
                                          "runuser -u signet --";

bool is_other_user(const std::string& data) {
  struct stat about {};
  return ::stat(data.c_str(), &about) == 0 && about.st_uid != ::geteuid();
}

int report_unrestorable(const backup_flags& flags, const storage::backup_options& how, const std::vector<std::string>& lost) {
  if (lost.empty() || flags.keys_kept_elsewhere)
    return exit_good;
  const auto remedy = how.locked_with == nullptr ? "Only an encrypted backup holds it, so add --passphrase-file FILE"s
                      : is_other_user(flags.data) ? "It was not read, because "s + other_user_advice
                                                  : "This node lacks it, and no older backup was deleted; see Keys in docs/operate/backup.md"s;
  std::cerr << "signet: the backup was written, but it cannot restore " << harmless(fmt::format("{}", fmt::join(lost, ", ")))
            << " without the cluster secret. " << remedy << ". If you keep a copy of " << flags.data << "/keys, add --keys-kept-elsewhere\n";
  return exit_refused;
}

/// Tells the node that these copies are bad. Returns whether it has other nodes to fetch them from.
bool ask_for_repair(const std::string& data, std::span<const storage::file_row> files) {
  constexpr std::size_t named_max = 500;
  const auto said = ask_node(data, admin::files::repair, {.files = ids_of(files.first(std::min(files.size(), named_max)))});
  return said && said->can_fetch;
}

/// Returns the file's new name.
std::string mark_incomplete(const backup_flags& flags, fs::path file) {
  if (const auto marked = fs::path{file}.replace_extension().string() + "-incomplete.backup"; file != flags.file && ::rename(file.c_str(), marked.c_str()) == 0)
    file = marked;
  return fs::absolute(file).string();
}

/// It is kept, because it may be the best there is. It is not noted in the log, and no older backup is deleted for it.
int report_incomplete(const backup_flags& flags, const std::string& file, const storage::backup_manifest& manifest,
                      std::span<const storage::file_row> missing, const std::optional<error>& bucket_problem, const common_flags& common) {
  if (common.json) {
    auto out = manifest_json(manifest);
    out.update({{"file", file}, {"missing_files", ids_of(missing)}});
    print(out);
  }
  std::cerr << "signet: the backup " << file << " is incomplete: it holds the whole log, and lacks " << files_text(missing.size());
  if (bucket_problem)
    std::cerr << ". Repeat it when the bucket for files can be read: " << harmless(bucket_problem->context) << "\n";
  else if (is_other_user(flags.data))
    std::cerr << ", because " << other_user_advice << "\n";
  else
    std::cerr << ", missing or damaged on this node. Take a backup on another node, or run: signet cluster files --data " << flags.data
              << "\n";
  list_missing_files(missing);
  return exit_refused;
}

/// Every node knows from the log how old the newest backup is. One that has less than a scheduled backup does not count.
void record_in_log(const backup_flags& flags, const storage::backup_manifest& done) {
  const auto settings = ask_node(flags.data, admin::settings::show);
  const auto wants_keys = [](const admin::settings::entry& each) { return each.key == "backup.with_keys" && each.value.text == "true"; };
  if (flags.without_files || (!flags.with_keys && settings && std::ranges::any_of(*settings, wants_keys)))
    return;
  const auto noted = ask_node(flags.data, admin::backup::record, {.index = value(done.index)}, without_leader::fail);
  if (!noted && noted.error().code != ec::not_found)
    std::cerr << "signet: the backup succeeded, but the node could not record it: " << harmless(render(noted.error())) << "\n";
}

/// `upload`: null for a local file.
int take_and_report(const backup_flags& flags, storage::backup_options& how, bucket_upload* upload, const common_flags& common) {
  std::vector<storage::file_row> missing;
  std::optional<error> bucket_problem;
  how.on_missing_files = [&](std::span<const storage::file_row> files, const std::optional<error>& problem) {
    missing.assign(files.begin(), files.end());
    bucket_problem = problem;
    return !files.empty() && !problem && !is_other_user(flags.data) && ask_for_repair(flags.data, files);
  };
  how.ask_commit_index = [&] { return ask_commit_index(flags.data); };
  const auto done = storage::take_backup(how);
  if (!done)
    return report(done.error(), common);
  // After a takeover during the backup, it must not count or make the new owner's backups expire.
  if (const auto owned = upload ? status{} : storage::check_directory_owner(how); !owned) {
    ::unlink(how.file.c_str());
    return report(owned.error(), common);
  }
  const auto lost = find_unrestorable(how);
  const bool lacks_secret = !lost.empty() && how.locked_with != nullptr && !is_other_user(flags.data);  // an older backup may hold its only copy
  if (done->files_missing > 0)
    return report_incomplete(flags, upload ? upload->run().url() : mark_incomplete(flags, how.file), *done, missing, bucket_problem, common);
  record_in_log(flags, *done);
  const auto life_ms = std::uint64_t{1'000} * storage::read_backup_ttl_s(how.data, how.encrypted_by).value_or(0);
  const auto expiry_ms = lacks_secret ? 0 : life_ms;
  const auto [expired, cleanup_problem] = expire_backups(flags.file, flags.data, upload, *done, expiry_ms);
  const auto& deleted = expired.deleted;
  const auto file = upload ? upload->run().url() : fs::absolute(how.file).string();
  const auto keep_until_ms = value(upload ? storage::start_of(upload->run().name()) : done->time) + life_ms;
  if (common.json) {
    auto out = manifest_json(*done);
    out["file"] = file;
    if (life_ms != 0)
      out.update({{"keep_until_ms", keep_until_ms}, {"deleted", deleted}});
    if (!expired.kept.empty())
      out["kept"] = expired.kept;
    if (upload)
      out["uploaded_bytes"] = upload->run().uploaded_bytes();
    if (lacks_secret)
      out["cluster_secret_missing"] = true;
    if (!cleanup_problem.empty())
      out["cleanup_error"] = cleanup_problem;
    if (!lost.empty())
      out["cannot_restore"] = lost;
    print(out);
    return report_unrestorable(flags, how, lost);
  }
  std::cout << paint(colour::green, "backup") << "  " << file << "\n  node " << harmless(done->node) << "  cluster " << done->cluster.hex()
            << "\n  head " << head_text(*done) << "\n  contents as of " << utc_text(value(done->time))
            << (life_ms == 0 ? "" : "; to be deleted at " + utc_text(keep_until_ms)) << "\n";
  for (const auto& name : deleted)
    std::cout << "  deleted by the retention rule for backups: " << harmless(name) << "\n";
  std::cout << (done->lock.empty() ? "  not encrypted: protect it like the data directory, or encrypt backups with --passphrase-file\n"
                                   : "  encrypted: keep its key or passphrase in a separate place for as long as you keep the backup\n");
  if (!done->holds_keys() && flags.config.empty())
    std::cout << "  without keys: keep a copy of " << flags.data << "/keys, too, or take backups with --with-keys\n";
  return report_unrestorable(flags, how, lost);
}

bool is_of_present_cluster(const storage::listed_backup& backup, const storage::backup_options& how) {
  const auto now = storage::ask_store(how.data, how.encrypted_by, [&](const storage::read_txn& txn) { return storage::begin_manifest(txn, how); });
  const auto opened = storage::open_backup(backup, how.locked_with);
  return now && *now && opened && opened->manifest().members == (*now)->members && opened->manifest().lineage == (*now)->lineage &&
         opened->manifest().retention == (*now)->retention;
}

/// The age that status and metrics report comes from the log, which lacks a backup if the node was stopped or had no leader when it ended.
/// Returns null if a backup is due.
result<nlohmann::json> describe_recent_backup(const backup_flags& flags, const storage::backup_options& how) {
  const auto interval_s = flags.unless_newer_than_s, now = value(*how.time);
  const auto said = interval_s == 0 ? fail(ec::not_found) : ask_status(flags.data);
  if (!said || !said->backup)
    return nlohmann::json{};
  const auto cluster = cluster_id::parse(said->cluster).value_or(cluster_id{});
  const auto found = storage::find_backup(flags.file, cluster, how.scope(), how.locked_with, wall_ms{now - std::min(now, interval_s * 1'000)});
  return found.transform([&](const std::optional<storage::listed_backup>& newest) {
    // The age of a backup from the future wraps around, so a new one is due.
    const auto age_s = newest ? std::max((now - value(newest->time)) / 1'000, static_cast<std::uint64_t>(said->backup->age_s)) : interval_s;
    return age_s < interval_s && is_of_present_cluster(*newest, how) ? nlohmann::json{{"due_in_s", interval_s - age_s}, {"file", newest->url}} : nlohmann::json{};
  });
}

int backup_if_due(const backup_flags& flags, storage::backup_options& how, const common_flags& common) {
  const auto upload = storage::s3::is_location(flags.file) ? bucket_upload::open(flags.file, storage::bucket_series::backups, how) : nullptr;
  // Backups of another owner must not make this cluster look backed up.
  const auto recent = upload.and_then([&](const auto& opened) { return opened && flags.unless_newer_than_s != 0 ? opened->check_owner() : status{}; })
                        .and_then([&] { return describe_recent_backup(flags, how); });
  if (recent && !recent->is_null()) {
    print(*recent);
    return exit_good;
  }
  const auto begun = recent.and_then([&](const auto&) { return *upload ? (*upload)->begin() : status{}; });
  return begun ? take_and_report(flags, how, upload->get(), common) : report(begun.error(), common);
}

int save_recovery_record(const backup_flags& flags, const storage::backup_options& how, const common_flags& common) {
  const auto saved = update_recovery_record(flags.file, how, flags.config, flags.record_only == "incremental");
  if (saved && !flags.record_only.empty())
    print({{"erasures", saved->record.erasures.erasures.size()}, {"cluster_secret", !saved->record.cluster_secret.is_zero()},
           {"file", saved->url}, {"first", saved->is_first}, {"other_key", saved->follows_other_key}});
  return saved ? exit_good : report(saved.error(), common);
}

int upload_log(const backup_flags& flags, const storage::backup_options& how, const common_flags& common) {
  const auto done = open_owned_location(flags.file, how).and_then([&](const storage::backup_target& to) {
    return storage::ship_log(flags.file, to, how, {log_index{*flags.log_after}, flags.log_lock});
  });
  if (done)
    print({{"index", value(done->position.index)}, {"lock", done->position.lock}, {"uploaded_bytes", done->uploaded_bytes},
           {"needs_backup", done->needs_backup}});
  return done ? exit_good : report(done.error(), common);
}

int backup(backup_flags flags, const common_flags& common) {
  if (std::error_code absent; flags.record_only == "exists") {
    print({{"exists", fs::exists(flags.file, absent)}});
    return exit_good;
  }
  storage::exit_on_map_fault(flags.data);
  const bool is_bucket = storage::s3::is_location(flags.file);
  if (std::error_code ignored; !is_bucket && flags.file.ends_with('/') && !fs::exists(flags.file, ignored))
    return report({ec::io, "cannot write a backup into " + flags.file + ": the directory does not exist; create it first"}, common);
  ::setpriority(PRIO_PROCESS, 0, 10);  // the node's threads go first
  storage::backup_options how;
  how.data = flags.data;
  how.with_files = !flags.without_files;
  how.ignores_tail = flags.without_tail;
  if (flags.without_tail)
    print_warning("warning: this backup lacks what the node acknowledged in up to 250 ms before it stopped");
  how.time = choose_backup_time(flags.data);
  how.file = place_of(flags.file, *how.time);
  how.progress = progress_on_terminal("read", common);
  auto unlocked = unlock_data(how.data, common);
  if (!unlocked)
    return report(unlocked.error(), common);
  how.encrypted_by = unlocked->key;
  if (!flags.config.empty() && flags.record_only.empty()) {
    const auto file = is_other_user(flags.data) ? fail(ec::configuration, other_user_advice)
                                                : adopt_schedule(flags.file, how, flags.config, flags.passphrase_file);
    if (!file)
      return report(file.error(), common);
    flags.passphrase_file = *file;
  }
  const auto lock = choose_lock(flags, std::move(unlocked->with));
  if (!lock)
    return report(lock.error(), common);
  how.locked_with = *lock ? &**lock : nullptr;
  if (flags.log_after)
    return upload_log(flags, how, common);
  const auto keys = how.locked_with != nullptr ? gather_keys({how.data / "keys", unlocked->key}, !flags.with_keys) : fail(ec::not_found);
  if (!keys && flags.with_keys)
    return report(keys.error(), common);
  how.keys = keys ? &*keys : nullptr;
  how.has_node_keys = flags.with_keys;
  how.has_cluster_secret = keys && cluster_secret_in(*keys) && find_unrestorable(how).empty();
  if (!flags.config.empty() || !flags.record_only.empty())
    if (const int code = save_recovery_record(flags, how, common); code != exit_good || !flags.record_only.empty())
      return code;
  const auto owned = is_bucket ? status{} : storage::check_directory_owner(how);
  return owned ? backup_if_due(flags, how, common) : report(owned.error(), common);
}

} // namespace

void add_backup_commands(CLI::App& app, invocation& call) {
  auto flags = std::make_shared<backup_flags>();

  auto* taken = app.add_subcommand("backup", "Back up a running or stopped node to a single file or to a bucket");
  taken->add_option("TO", flags->file,
                    "New file to create, an existing directory in which to create a timestamped file, or s3://BUCKET/PREFIX")->required();
  add_data(*taken, flags->data);
  taken->add_flag("--without-files", flags->without_files, "Omit file attachments and account snapshots");
  taken->add_flag("--without-tail", flags->without_tail, "Back up a crashed store whose tail file is lost, without its last entries");
  taken->add_flag("--with-keys", flags->with_keys, "Include the node's secret keys; the backup is then always encrypted");
  taken->add_option("--passphrase-file", flags->passphrase_file,
                    "Encrypt the backup with this key file or passphrase file; - prompts for a passphrase")->check(not_empty())
    ->option_text("FILE");
  taken->add_flag("--plaintext", flags->clear,
                  "Write an unencrypted backup of an encrypted node, instead of encrypting it with the node's key");
  taken->add_option("--unless-newer-than", flags->unless_newer_than_s)->group("");  // for actors/admin/backup_schedule.hpp
  taken->add_option("--record-only", flags->record_only)->group("");  // likewise
  taken->add_option("--log-after", flags->log_after)->group("");  // for actors/admin/log_shipping.hpp
  taken->add_option("--log-lock", flags->log_lock)->envname("_SIGNET_SEGMENT_LOCK")->group("");  // likewise
  taken->add_flag("--keys-kept-elsewhere", flags->keys_kept_elsewhere,
                  "Succeed even if the backup lacks the cluster secret, without which bots and the gateway cannot be restored");
  taken->add_option("--config", flags->config, "Also store this cluster.conf, the cluster secret and the erasure list, for signet restore --config")
    ->check(not_empty())->option_text("FILE");
  add_key_file(*taken, call);
  add_json(*taken, call);
  example(*taken, "signet backup node.backup --data signet-data");
  taken->callback([flags, &call] { call.code = backup(*flags, call.flags); });
}

} // namespace signet::cli
