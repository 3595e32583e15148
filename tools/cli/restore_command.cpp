// signet restore

#include "storage/backup/bucket_reader.hpp"
#include "storage/backup/erasure_list.hpp"
#include "storage/setup/encryption.hpp"
#include "storage/setup/founding.hpp"
#include "storage/setup/kept_keys.hpp"
#include "tools/cli/backup_output.hpp"
#include "tools/cli/client_library.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/heads.hpp"
#include "tools/cli/unlocking.hpp"

#include <algorithm>
#include <iostream>
#include <nlohmann/json.hpp>

namespace signet::cli {
namespace {

namespace fs = std::filesystem;

struct restore_flags {
  std::string data, file, node, passphrase_file;
  bool new_keys = false, clear = false, without_files = false;
  std::vector<std::string> heads, erasures;
};

/// The keys that the backup holds for `node`; nothing: they stand in the directory, or new ones are wanted.
result<std::optional<secret_bytes>> find_keys(const restore_flags& flags, const storage::backup_reader& from,
                                              const std::string& node) {
  std::error_code ignored;
  if (flags.new_keys || fs::exists(fs::path(flags.data) / "keys/node.seed", ignored))
    return std::nullopt;
  const auto& parts = from.manifest().parts;
  const auto keys = std::ranges::find(parts, storage::backup_part_kind::keys, &storage::backup_part::kind);
  if (keys == parts.end() || !from.locked() || from.manifest().node != node)
    return fail(ec::configuration, "this backup holds no keys of node " + node + ". Copy your saved DATA/keys to " +
                                       flags.data +
                                       "/keys first. If they are lost, --new-keys creates new ones; clients must then "
                                       "trust the new node key, and existing bots cannot continue (docs/backup.md)");
  const auto content = from.read(static_cast<std::size_t>(keys - parts.begin()));
  return content ? result<std::optional<secret_bytes>>{secret_bytes::copy_of(*content)}
                 : tl::make_unexpected(content.error());
}

result<operator_key> read_backup_key(const restore_flags& flags, const common_flags& common) {
  const auto file = flags.passphrase_file.empty() ? key_file_of(common) : flags.passphrase_file;
  return read_operator_key(file.empty() ? "-" : file, "passphrase of this backup");
}

result<storage::backup_reader> open_backup(const restore_flags& flags, const common_flags& common) {
  if (!storage::s3::is_location(flags.file))
    return storage::backup_reader::open(flags.file);
  const auto source = storage::bucket_source::open(flags.file, storage::s3::process_variables());
  const auto entry = source.and_then([](const storage::bucket_source& in) { return in.choose_backup(); });
  return entry.and_then([&](const auto&) { return read_backup_key(flags, common); })
      .and_then([&](const operator_key& key) { return source->read(*entry, key); });
}

/// A backup that is locked, with what opens it.
status unlock(storage::backup_reader& backup, const restore_flags& flags, const common_flags& common) {
  if (!backup.locked() || backup.is_remote())
    return {};
  const auto with = read_backup_key(flags, common);
  return with ? backup.unlock(*with) : tl::make_unexpected(with.error());
}

/// The data key of the directory that is restored; null: it shall be in the clear.
result<std::shared_ptr<const data_key>> choose_data_key(const restore_flags& flags, const common_flags& common,
                                                        bool was_encrypted) {
  const auto file = key_file_of(common);
  if (flags.clear && !holds_data_key(flags.data))
    return nullptr;
  if (file.empty() && was_encrypted)
    return fail(ec::configuration, "this backup is from an encrypted node. Give --key-file FILE to encrypt the "
                                   "restored store, or --plaintext (--clear) to leave it unencrypted");
  if (file.empty())
    return unlock_data(flags.data, common).map([](const unlocked_data& found) { return found.key; });
  const auto with = read_operator_key(file, "passphrase of " + flags.data, !holds_data_key(flags.data));
  return with ? open_or_make_data_key(flags.data, *with) : tl::make_unexpected(with.error());
}

/// Puts the keys in their place. They are written before the store: a store without its keys is a copy.
result<public_key> install_keys(const key_folder& keys, const std::optional<secret_bytes>& kept) {
  if (auto made = make_private_directory(keys.path); !made)
    return tl::make_unexpected(made.error());
  if (kept)
    if (auto put = put_back_keys(keys, *kept); !put)
      return tl::make_unexpected(put.error());
  if (auto node = keys.load_or_make("node.seed"); !node)
    return tl::make_unexpected(node.error());
  auto link = keys.load_or_make("link.seed");
  return link ? result<public_key>{link->public_half()} : tl::make_unexpected(link.error());
}

/// All lists as one. Its time is that of the newest, and it is complete since the earliest time of any.
result<storage::erasure_list> read_erasures(const std::vector<std::string>& files, const cluster_id& cluster) {
  constexpr std::size_t list_bytes_max = 1 << 30;
  storage::erasure_list out{cluster, wall_ms{UINT64_MAX}};
  for (const auto& file : files) {
    const auto list = read_saved_text(file, list_bytes_max).and_then([](const bytes& text) {
      return storage::read_erasure_list(as_text(text));
    });
    if (!list)
      return fail(ec::configuration, "cannot read the erasure list " + file + ": " + render(list.error()) +
                                         ". Export it with: signet retention erasures");
    if (list->cluster != cluster)
      return fail(ec::configuration, "the erasure list " + file + " belongs to cluster " + list->cluster.hex() +
                                         ", but the backup belongs to cluster " + cluster.hex());
    out.since = std::min(out.since, list->since);
    out.time = std::max(out.time, list->time);
    out.erasures.insert(out.erasures.end(), list->erasures.begin(), list->erasures.end());
  }
  return out;
}

void warn_of_erasures(const restore_flags& flags, const storage::erasure_list& list, wall_ms backup_time) {
  if (flags.erasures.empty())
    std::cerr << "signet: warning: no erasure list was given, so whatever was erased after the backup is readable "
                 "again. If you have a list from "
                 "signet retention erasures, restore again into a new directory, with --erasures FILE\n";
  else if (list.since > backup_time)
    std::cerr
        << "signet: warning: the erasure list may lack messages and inboxes that were erased between the backup and "
        << utc_text(value(list.since)) << ". Add an older list with another --erasures\n";
}

/// Files that a backup leaves out on request are expected to be copied by other means.
int report_missing(const restore_flags& flags, const storage::backup_manifest& manifest,
                   std::span<const storage::file_row> missing) {
  if (missing.empty())
    return exit_good;
  if (flags.without_files) {
    std::cerr << "signet: warning: " << missing.size() << " files were not restored. The node reads them from the "
              << "bucket for files or from other nodes. Check that with: signet cluster files --data DATA\n";
    return exit_good;
  }
  const bool left_out = manifest.files_missing == 0 && manifest.size_bytes(storage::backup_part_kind::files) == 0;
  std::cerr << "signet: " << (left_out ? "warning: this backup was taken without files" : "the restore is incomplete")
            << ": the store is in place, and " << missing.size()
            << " files are missing. Copy them into files/ from a copy of this node's directory, or let it fetch them "
               "from other nodes. "
            << "Then run: signet cluster files --data DATA\n";
  list_missing_files(missing);
  return left_out ? exit_good : exit_refused;
}

int restore(const restore_flags& flags, const common_flags& common) {
  if (std::error_code ignored; fs::is_directory(flags.file, ignored))
    return report({ec::configuration, "cannot restore from " + flags.file +
                                          ": it is a directory. Give one backup file, such as " +
                                          (fs::path{flags.file} / "signet-TIME.backup").string() + " (docs/backup.md)"},
                  common);
  auto from = open_backup(flags, common);
  if (!from)
    return report(from.error(), common);
  const auto& manifest = from->manifest();
  storage::restore_options how;
  how.data = flags.data;
  how.node = flags.node;
  how.with_files = !flags.without_files;
  how.progress = progress_on_terminal("restored", common);
  auto heads = read_heads(flags.heads);
  if (!heads)
    return report(heads.error(), common);
  how.heads = std::move(*heads);
  const auto erased = read_erasures(flags.erasures, manifest.cluster);
  if (!erased)
    return report(erased.error(), common);
  if (auto made = make_private_directory(how.data); !made)
    return report(made.error(), common);
  auto work = storage::restoration::begin(*from, std::move(how));
  if (!work)
    return report(work.error(), common);
  if (auto unlocked = unlock(*from, flags, common); !unlocked)
    return report(unlocked.error(), common);
  auto keys = find_keys(flags, *from, work->node());
  if (!keys)
    return report(keys.error(), common);
  const auto data_key = choose_data_key(flags, common, manifest.encrypted_store);
  if (!data_key)
    return report(data_key.error(), common);
  const auto signatures = work->rebuild(*data_key);
  if (!signatures)
    return report(signatures.error(), common);
  const auto link_key = install_keys({fs::path(flags.data) / "keys", *data_key}, *keys);
  if (!link_key)
    return report(link_key.error(), common);
  const auto node_key = key_folder{fs::path(flags.data) / "keys", *data_key}.load("node.seed");
  if (!node_key)
    return report(node_key.error(), common);
  if (auto own = work->check_node_key(node_key->public_half(), *data_key); !own)
    return report(own.error(), common);
  const auto left = work->complete(*data_key, erased->erasures, system_clock().wall());
  if (auto published = left.and_then([&](const auto&) { return work->publish(); }); !published)
    return report(published.error(), common);
  warn_of_erasures(flags, *erased, manifest.time);

  const auto data = fs::absolute(flags.data).string();
  if (common.json) {
    auto out = manifest_json(manifest);
    out.update({{"data", data},
                {"node", work->node()},
                {"link_key", link_key->hex()},
                {"signatures", *signatures},
                {"missing_files", ids_of(left->missing_files)},
                {"erasures", left->erasures}});
    print(out);
    return report_missing(flags, manifest, left->missing_files);
  }
  std::cout << paint(colour::green, "restored") << "  node " << harmless(work->node()) << " in " << data
            << "\n  as it was at " << utc_text(value(manifest.time)) << "; " << *signatures
            << " signatures verified\n  head " << head_text(manifest) << "\n"
            << "Messages accepted after the backup are not in this store. A client that still has them resends them "
               "when it next writes to the same recipient; "
               "see docs/backup.md.\n"
            << "Before it serves, the node deletes what has expired by now (" << utc_text(value(system_clock().wall()))
            << " by this machine's clock).\n";
  if (!flags.erasures.empty())
    std::cout << "It also applies " << left->erasures << (left->erasures == 1 ? " erasure" : " erasures")
              << " from the list. The list is current as of " << utc_text(value(erased->time))
              << "; repeat any later erasure yourself.\n";
  if (manifest.members.size() > 1)
    std::cout
        << "for cluster.conf, on every node:\n  [nodes." << harmless(work->node()) << "]\n  link_key = \""
        << link_key->hex()
        << "\"\nnext:  restore the other nodes; start them only after every node with an old store has been stopped\n";
  else
    std::cout << "next:  signet node --config FILE --name " << harmless(work->node())
              << "   where FILE sets this directory as the node's data directory\n";
  return report_missing(flags, manifest, left->missing_files);
}

} // namespace

void add_restore_command(CLI::App& app, invocation& call) {
  auto flags = std::make_shared<restore_flags>();
  auto* restored = app.add_subcommand("restore", "Verify a backup and restore it into a new data directory");
  restored
      ->add_option("BACKUP", flags->file,
                   "Backup file created by signet backup, or s3://BUCKET/PREFIX for the newest complete backup there")
      ->required();
  restored
      ->add_option("--data", flags->data,
                   "Directory to restore into; it must be new, empty, or contain only keys/ and files/")
      ->required()
      ->option_text("DIR");
  restored->add_option("--name", flags->node, "Name of the node to restore; required if the cluster has several nodes")
      ->option_text("NODE");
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
  restored->add_flag("--plaintext,--clear", flags->clear,
                     "Leave the restored store unencrypted, even if the original store was encrypted");
  add_key_file(*restored, call);
  restored->add_flag("--new-keys", flags->new_keys, "Generate new node keys because the original keys are lost");
  add_json(*restored, call);
  example(*restored,
          "mkdir -m 700 restored && cp -a signet-data/keys restored/\n  signet restore node.backup --data restored");
  restored->callback([flags, &call] { call.code = restore(*flags, call.flags); });
}

} // namespace signet::cli
