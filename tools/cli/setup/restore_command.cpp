// signet restore

#include "storage/backup/erasure_list.hpp"
#include "storage/setup/cluster_keys.hpp"
#include "storage/setup/encryption.hpp"
#include "storage/setup/founding.hpp"
#include "storage/setup/kept_keys.hpp"
#include "tools/cli/backup/backup_output.hpp"
#include "tools/cli/backup/bot_secret.hpp"
#include "tools/cli/backup/restore_output.hpp"
#include "tools/cli/client_library.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/heads.hpp"
#include "tools/cli/setup/config_file.hpp"
#include "tools/cli/setup/restored_config.hpp"
#include "tools/cli/unlocking.hpp"

#include <algorithm>
#include <chrono>
#include <sstream>

namespace signet::cli {
namespace {

namespace fs = std::filesystem;

struct backup_keys {
  std::optional<secret_bytes> kept{}; ///< of the node that took the backup
  bool are_wanted = false;            ///< false: the node's keys are in the directory, or it gets new ones
};

result<backup_keys> find_keys(const restore_flags& flags, const storage::backup_reader& from, const std::string& node) {
  std::error_code ignored;
  const bool are_wanted = !flags.new_keys && !fs::exists(fs::path(flags.data) / "keys/node.seed", ignored);
  const auto& parts = from.manifest().parts;
  const auto keys = std::ranges::find(parts, storage::backup_part_kind::keys, &storage::backup_part::kind);
  const bool has_keys = keys != parts.end() && from.locked();
  const bool has_own_keys = has_keys && from.manifest().holds_keys() && from.manifest().node == node;
  if (are_wanted && !has_own_keys && flags.config.empty())
    return fail(ec::configuration, "this backup holds no keys of node " + node + ". Copy your saved DATA/keys to " +
                                       flags.data +
                                       "/keys first. If they are lost, --new-keys creates new ones; clients must then "
                                       "trust the new node key (docs/operate/restore.md)");
  if (!has_keys)
    return backup_keys{};
  return from.read(static_cast<std::size_t>(keys - parts.begin())).transform([&](const bytes& content) {
    return backup_keys{secret_bytes::copy_of(content), are_wanted && has_own_keys};
  });
}

/// The data key of the directory that is restored; null: it shall be in the clear.
result<std::shared_ptr<const data_key>> choose_data_key(const restore_flags& flags, const common_flags& common,
                                                        bool was_encrypted) {
  const auto file = key_file_of(common);
  if (flags.clear && !holds_data_key(flags.data))
    return nullptr;
  if (file.empty() && was_encrypted)
    return fail(ec::configuration, "this backup is from an encrypted node. Give --key-file FILE to encrypt the "
                                   "restored store, or --plaintext to leave it unencrypted");
  if (file.empty())
    return unlock_data(flags.data, common).transform([](const unlocked_data& found) { return found.key; });
  const auto with = read_operator_key(file, "passphrase of " + flags.data, !holds_data_key(flags.data));
  return with ? open_or_make_data_key(flags.data, *with) : std::unexpected(with.error());
}

/// The cluster secret is the same on all nodes, so the keys of any node supply it.
status install_cluster_secret(const key_folder& keys, const secret_bytes& kept) {
  const auto secret = cluster_secret_in(kept);
  const auto present = load_cluster_secret(keys);
  return secret && !present && present.error().code == ec::not_found ? keep_cluster_secret(keys, *secret) : status{};
}

/// Puts the keys in their place. They are written before the store: a store without its keys is a copy.
result<public_key> install_keys(const key_folder& keys, const backup_keys& from) {
  if (auto made = make_private_directory(keys.path); !made)
    return std::unexpected(made.error());
  if (from.kept)
    if (auto put = (from.are_wanted ? put_back_keys : install_cluster_secret)(keys, *from.kept); !put)
      return std::unexpected(put.error());
  if (auto node = keys.load_or_make("node.seed"); !node)
    return std::unexpected(node.error());
  auto link = keys.load_or_make("link.seed");
  return link ? result<public_key>{link->public_half()} : std::unexpected(link.error());
}

/// These lists and that of the recovery record, as one.
result<storage::erasure_list> read_erasures(const std::vector<std::string>& files, const backup_source& source) {
  constexpr std::size_t list_bytes_max = 1 << 30;
  const auto& cluster = source.backup.manifest().cluster;
  std::vector<storage::erasure_list> lists;
  if (source.record)
    lists.push_back(source.record->erasures);
  for (const auto& file : files) {
    const auto list = read_saved_text(file, list_bytes_max).and_then([](const bytes& text) {
      return storage::read_erasure_list(as_text(text));
    });
    if (!list && list.error().code == ec::corrupt)
      return fail(ec::configuration, "cannot use the erasure list " + file + ": " + list.error().context +
                                         ". Use another copy. If you have none, remove the field \"checksum\" to apply "
                                         "the list as it is; some erased data may then be readable again");
    if (!list)
      return fail(ec::configuration, "cannot read the erasure list " + file + ": " + render(list.error()) +
                                         ". Export it with: signet retention erasures");
    if (list->cluster != cluster)
      return fail(ec::configuration, "the erasure list " + file + " belongs to cluster " + list->cluster.hex() +
                                         ", but the backup belongs to cluster " + cluster.hex());
    lists.push_back(*list);
  }
  return storage::merge_erasure_lists(cluster, std::move(lists));
}

/// It comes before the log is replayed, so that no machine waits for a slower one.
status join_restored_nodes(const restore_flags& flags, const node_settings& settings, const backup_source& source,
                           const key_folder& folder, const backup_keys& keys) {
  const auto& secret = source.record->cluster_secret;
  return install_keys(folder, keys)
      .and_then([&](const public_key&) {
        return secret.is_zero() || load_cluster_secret(folder)
                   ? status{}
                   : keep_cluster_secret(folder, root_secret::from_bytes(secret.raw));
      })
      .and_then([&] { return folder.load("link.seed"); })
      .and_then(
          [&](const signing_key& link_key) { return exchange_link_keys(flags.config, settings, source, link_key); });
}

/// `settings`: null without --config.
int restore_store(const restore_flags& flags, const backup_source& source, const node_settings* settings,
                  const common_flags& common) {
  const auto& manifest = source.end();
  storage::restore_options how;
  how.later = source.later ? &*source.later : nullptr;
  how.until = flags.until;
  how.data = flags.data;
  how.node = flags.node;
  how.with_files = !flags.without_files;
  how.more_files = how.with_files && source.more_files ? &*source.more_files : nullptr;
  how.progress = progress_on_terminal("restored", common);
  auto heads = read_heads(flags.heads);
  if (!heads)
    return report(heads.error(), common);
  how.heads = std::move(*heads);
  const auto erased = read_erasures(flags.erasures, source);
  if (!erased)
    return report(erased.error(), common);
  if (auto made = make_private_directory(how.data); !made)
    return report(made.error(), common);
  auto work = storage::restoration::begin(source.backup, std::move(how));
  if (!work)
    return report(work.error(), common);
  auto keys = find_keys(flags, source.backup, work->node());
  if (!keys)
    return report(keys.error(), common);
  const auto data_key = choose_data_key(flags, common, manifest.encrypted_store);
  if (!data_key)
    return report(data_key.error(), common);
  const key_folder folder{fs::path(flags.data) / "keys", *data_key};
  if (auto joined = settings ? join_restored_nodes(flags, *settings, source, folder, *keys) : status{}; !joined)
    return report(joined.error(), common);
  const auto signatures = work->rebuild(*data_key);
  if (!signatures)
    return report(signatures.error(), common);
  const bool keeps_link_key = !flags.new_keys && (keys->are_wanted || folder.load("link.seed").has_value());
  const auto link_key = install_keys(folder, *keys);
  if (!link_key)
    return report(link_key.error(), common);
  const auto node_key = folder.load("node.seed");
  if (!node_key)
    return report(node_key.error(), common);
  if (auto own = work->check_node_key(node_key->public_half(), *data_key); !own)
    return report(own.error(), common);
  const auto left = work->complete(*data_key, *erased, system_clock().wall());
  if (auto published = left.and_then([&](const auto&) { return work->publish(); }); !published)
    return report(published.error(), common);
  if (auto installed = settings ? install_bot_secret(flags.data, folder, source.record->all_secrets) : status{};
      !installed)
    return report(installed.error(), common);
  return report_restore(flags,
                        {.url = source.url,
                         .manifest = manifest,
                         .node = work->node(),
                         .keys = folder,
                         .link_key = *link_key,
                         .keeps_link_key = keeps_link_key,
                         .has_keys_in_backup = keys->kept && manifest.holds_keys(),
                         .signatures = *signatures,
                         .erased = *erased,
                         .left = *left,
                         .segments = source.later ? source.later->size() : 0,
                         .leaves_out_segments = source.leaves_out_segments},
                        common);
}

/// A time without a zone is refused, because the machine's zone may not be the operator's.
wall_ms read_restore_time(const std::string& given) {
  constexpr std::chrono::minutes clock_difference_max{5};
  auto text = CLI::detail::to_lower(CLI::detail::trim_copy(given));
  if (text == "latest")
    return storage::newest_time;
  for (const std::string zone : {" utc", "z"})
    if (text.ends_with(zone))
      text.replace(text.size() - zone.size(), zone.size(), "+00:00");
  std::ranges::replace(text, 't', ' ');
  for (const auto* const format : {"%F %T %Ez", "%F %R %Ez", "%F %T %z", "%F %R %z"}) {
    std::istringstream in{text};
    std::chrono::sys_time<std::chrono::milliseconds> time;
    if (!(in >> std::chrono::parse(format, time)) || in.peek() != EOF || time.time_since_epoch().count() <= 0)
      continue;
    // A wrong day or zone would also restore what the operator wants to undo.
    if (time > std::chrono::system_clock::now() + clock_difference_max)
      throw CLI::ValidationError{"--until", "this time is in the future, because it is now " +
                                                utc_text(value(system_clock().wall())) +
                                                ". Check its day and zone, or give latest"};
    return wall_ms{static_cast<std::uint64_t>(time.time_since_epoch().count())};
  }
  throw CLI::ValidationError{
      "--until",
      "give latest, or a valid date, time and zone in the form 2027-01-08T14:03:00Z or 2027-01-08T15:03+01:00"};
}

int restore(restore_flags flags, common_flags common) {
  if (flags.data.empty() && flags.config.empty())
    return report({ec::configuration, "--data DIR is required, or --config FILE to restore the configuration too"},
                  common);
  const auto source = open_backup_source(flags.file, flags.passphrase_file, common,
                                         {flags.recovery_secret_file, flags.erasures.empty()}, flags.until);
  if (!source)
    return report(source.error(), common);
  if (flags.config.empty())
    return restore_store(flags, *source, nullptr, common);
  const auto settings = restore_config(flags, *source);
  if (!settings)
    return report(settings.error(), common);
  flags.data = settings->data;
  if (common.key_file.empty())
    common.key_file = settings->storage.key_file;
  const int code = restore_store(flags, *source, &*settings, common);
  const auto owned = storage::replica_store::present(flags.data) ? hand_over_data(flags.data) : status{};
  return owned ? code : report(owned.error(), common);
}

} // namespace

void add_restore_command(CLI::App& app, invocation& call) {
  auto flags = std::make_shared<restore_flags>();
  auto* restored = app.add_subcommand("restore", "Verify a backup and restore it into a new data directory");
  restored
      ->add_option("BACKUP", flags->file,
                   "Backup file, or a directory or s3://BUCKET/PREFIX for the newest state there")
      ->required();
  restored
      ->add_option("--data", flags->data,
                   "Directory to restore into; it must be new, empty, or contain only keys/ and files/")
      ->option_text("DIR");
  restored
      ->add_option("--config", flags->config,
                   "Instead of --data: restore cluster.conf to this path, and the cluster secret, and exchange new "
                   "keys with the other nodes")
      ->excludes("--data")
      ->option_text("FILE");
  restored->add_option("--name", flags->node, "Name of the node to restore; required if the cluster has several nodes")
      ->option_text("NODE");
  restored
      ->add_option_function<std::string>(
          "--until", [flags](const std::string& text) { flags->until = read_restore_time(text); },
          "Apply the continuous backup up to this time, such as 2027-01-08T14:03:00Z, or latest; the default is latest "
          "unless one backup is named")
      ->option_text("TIME");
  restored->add_flag("--without-files", flags->without_files,
                     "Do not write the file attachments to this disk, because a bucket or another node has them");
  restored
      ->add_option("--head", flags->heads,
                   "Require the log to contain this INDEX:HASH, as printed by an earlier verify or backup; repeatable")
      ->option_text("HEAD");
  restored
      ->add_option("--erasures", flags->erasures,
                   "Erasure list from signet retention erasures, applied before the node serves clients; repeatable")
      ->allow_extra_args(false)
      ->option_text("FILE");
  restored
      ->add_option("--passphrase-file", flags->passphrase_file,
                   "Key file or passphrase file that decrypts the backup, if it differs from --key-file; - prompts")
      ->option_text("FILE");
  restored
      ->add_option("--recovery-secret-file", flags->recovery_secret_file,
                   "File with the current recovery secret, if the backup was encrypted with another one")
      ->option_text("FILE");
  restored->add_flag("--plaintext", flags->clear,
                     "Leave the restored store unencrypted, even if the original store was encrypted");
  add_key_file(*restored, call);
  restored->add_flag("--new-keys", flags->new_keys,
                     "Generate new node keys because the original keys are lost; the cluster secret is still taken "
                     "from a backup that has it");
  add_json(*restored, call);
  example(*restored,
          "mkdir -m 700 restored && cp -a signet-data/keys restored/\n  signet restore node.backup --data restored");
  restored->callback([flags, &call] { call.code = restore(*flags, call.flags); });
}

} // namespace signet::cli
