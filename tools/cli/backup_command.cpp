// signet backup, signet restore

#include "actors/admin/admin_server.hpp"
#include "storage/lmdb/map_fault.hpp"
#include "storage/setup/encryption.hpp"
#include "storage/setup/founding.hpp"
#include "storage/setup/kept_keys.hpp"
#include "storage/upkeep/backup.hpp"
#include "storage/upkeep/file_upkeep.hpp"
#include "storage/upkeep/old_backups.hpp"
#include "tools/cli/ask_node.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/heads.hpp"
#include "tools/cli/unlocking.hpp"

#include <algorithm>
#include <iostream>
#include <nlohmann/json.hpp>
#include <sys/resource.h>

namespace signet::cli {
namespace {

namespace fs = std::filesystem;

struct backup_flags {
  std::string data = "signet-data", file, node, passphrase_file;
  bool with_keys = false, new_keys = false, clear = false, without_files = false;
  std::vector<std::string> heads;
};

// ---- backup ------------------------------------------------------------------------------------------------------------

storage::backup_progress progress_on_terminal(const char* doing, const common_flags& common) {
  if (!is_terminal(2) || common.json)
    return nullptr;
  return [doing](std::uint64_t done, std::uint64_t total) {
    std::cerr << "\r" << doing << " " << done << " of " << total << " log records" << (done == total ? "\n" : "") << std::flush;
  };
}

/// In a directory every backup has the time as its name.
fs::path place_of(const std::string& named) {
  std::error_code ignored;
  if (!fs::is_directory(named, ignored))
    return named;
  auto time = utc_text(value(system_clock().wall())).substr(0, 19);
  std::erase(time, ':');
  return fs::path(named) / ("signet-" + time + "Z.backup");
}

std::string head_text(const storage::backup_manifest& what) {
  return to_string(what.index) + ":" + what.head.hex() + " in term " + to_string(what.term);
}

nlohmann::json manifest_json(const storage::backup_manifest& what) {
  return {{"cluster", what.cluster.hex()}, {"node", what.node},       {"time_ms", value(what.time)},
          {"index", value(what.index)},    {"head", what.head.hex()}, {"term", value(what.term)},
          {"keys", what.holds_keys()},     {"locked", !what.lock.empty()},
          {"file_bytes", what.size_bytes(storage::backup_part_kind::files)}, {"files_missing", what.files_missing}};
}

/// What a backup is locked with; nothing: it is in the clear. That of an encrypted node, which `own` opens, is so only if somebody says so.
result<std::optional<operator_key>> choose_lock(const backup_flags& flags, std::optional<operator_key> own) {
  if (flags.clear && (flags.with_keys || !flags.passphrase_file.empty()))
    return fail(ec::configuration, "--clear does not go with --with-keys or --passphrase-file");
  if (flags.clear)
    return std::nullopt;
  if (flags.passphrase_file.empty() && (own || !flags.with_keys))
    return own;
  auto with = read_operator_key(flags.passphrase_file.empty() ? "-" : flags.passphrase_file, "passphrase of this backup", true);
  return with ? result<std::optional<operator_key>>{std::move(*with)} : tl::make_unexpected(with.error());
}

/// By the time that the node is sure of: with a wrong clock, or without a node, none goes.
std::vector<std::string> delete_old_backups(const backup_flags& flags, const storage::backup_manifest& newest, std::uint64_t life_ms) {
  std::error_code ignored;
  if (life_ms == 0 || !fs::is_directory(flags.file, ignored))
    return {};
  const auto deleted = ask_node(flags.data, "/retention", R"({"do":"show"})").and_then([&](const nlohmann::json& said) {
    const auto now = std::min(said.at("sure_ms").get<std::uint64_t>(), value(newest.time));
    return storage::delete_backups_before(flags.file, newest.cluster, wall_ms{now - std::min(now, life_ms)});
  });
  if (!deleted)
    std::cerr << "signet: the backup is good, but older ones were not deleted: " << harmless(render(deleted.error())) << "\n";
  return deleted.value_or(std::vector<std::string>{});
}

int backup(const backup_flags& flags, const common_flags& common) {
  storage::exit_on_map_fault(flags.data);
  ::setpriority(PRIO_PROCESS, 0, 10);  // the node's threads go first
  storage::backup_options how;
  how.data = flags.data;
  how.with_files = !flags.without_files;
  how.file = place_of(flags.file);
  how.progress = progress_on_terminal("read", common);
  auto unlocked = unlock_data(how.data, common);
  if (!unlocked)
    return report(unlocked.error(), common);
  how.encrypted_by = unlocked->key;
  const auto lock = choose_lock(flags, std::move(unlocked->with));
  if (!lock)
    return report(lock.error(), common);
  how.locked_with = *lock ? &**lock : nullptr;
  const auto keys = flags.with_keys ? gather_keys({how.data / "keys", unlocked->key}) : result<secret_bytes>{secret_bytes{0}};
  if (!keys)
    return report(keys.error(), common);
  how.keys = flags.with_keys ? &*keys : nullptr;
  const auto done = storage::take_backup(how);
  if (!done)
    return report(done.error(), common);
  if (done->files_missing > 0)
    std::cerr << "signet: this node lacks " << done->files_missing << " files, and so does the backup; take one on another node, or later\n";
  // A node that runs writes it into its log, from which every node knows how old the newest backup is.
  const auto noted = ask_admin(how.data / "admin.sock", "/backup", manifest_json(*done).dump());
  if (!noted && noted.error().code != ec::not_found)
    std::cerr << "signet: the backup is good, but the node could not note it: " << harmless(render(noted.error())) << "\n";
  const auto life_ms = std::uint64_t{1'000} * storage::read_backup_life_s(how.data, how.encrypted_by).value_or(0);
  const auto deleted = delete_old_backups(flags, *done, life_ms);
  const auto file = fs::absolute(how.file).string();
  if (common.json) {
    auto out = manifest_json(*done);
    out["file"] = file;
    if (life_ms != 0)
      out.update({{"keep_until_ms", value(done->time) + life_ms}, {"deleted", deleted}});
    print(out);
    return exit_good;
  }
  std::cout << paint(colour::green, "backup") << "  " << file << "\n  node " << harmless(done->node) << "  cluster " << done->cluster.hex()
            << "\n  head " << head_text(*done) << "\n  contents as of " << utc_text(value(done->time))
            << (life_ms == 0 ? "" : "; to be deleted at " + utc_text(value(done->time) + life_ms)) << "\n";
  for (const auto& name : deleted)
    std::cout << "  deleted, as the rule for backups says: " << harmless(name) << "\n";
  std::cout << (done->lock.empty() ? "  in the clear: keep it as you keep the data directory, or lock it with --passphrase-file\n"
                                   : "  locked: keep what opens it as long as the backup, and elsewhere\n");
  if (!done->holds_keys())
    std::cout << "  without keys: keep a copy of " << flags.data << "/keys, too, or take backups with --with-keys\n";
  return exit_good;
}

// ---- restore -----------------------------------------------------------------------------------------------------------

/// The keys that the backup holds for `node`; nothing: they stand in the directory, or new ones are wanted.
result<std::optional<secret_bytes>> find_keys(const backup_flags& flags, const storage::backup_reader& from, const std::string& node) {
  std::error_code ignored;
  if (flags.new_keys || fs::exists(fs::path(flags.data) / "keys/node.seed", ignored))
    return std::nullopt;
  const auto& parts = from.manifest().parts;
  const auto keys = std::ranges::find(parts, storage::backup_part_kind::keys, &storage::backup_part::kind);
  if (keys == parts.end() || !from.locked() || from.manifest().node != node)
    return fail(ec::configuration, "this backup holds no keys of node " + node + ". Copy them to " + flags.data + "/keys first. If they "
                                     "are lost, --new-keys makes others: clients must be told, and bots cannot go on");
  const auto content = from.read(static_cast<std::size_t>(keys - parts.begin()));
  return content ? result<std::optional<secret_bytes>>{secret_bytes::copy_of(*content)} : tl::make_unexpected(content.error());
}

/// A backup that is locked, with what opens it.
status unlock(storage::backup_reader& backup, const backup_flags& flags, const common_flags& common) {
  if (!backup.locked())
    return {};
  const auto file = flags.passphrase_file.empty() ? key_file_of(common) : flags.passphrase_file;
  const auto with = read_operator_key(file.empty() ? "-" : file, "passphrase of this backup");
  return with ? backup.unlock(*with) : tl::make_unexpected(with.error());
}

/// The data key of the directory that is restored; null: it shall be in the clear.
result<std::shared_ptr<const data_key>> settle_data_key(const backup_flags& flags, const common_flags& common, bool was_encrypted) {
  const auto file = key_file_of(common);
  if (flags.clear && !holds_data_key(flags.data))
    return nullptr;
  if (file.empty() && was_encrypted)
    return fail(ec::configuration, "the node of this backup kept its data encrypted. Next: --key-file FILE encrypts the new store, too; --clear "
                                     "leaves it in the clear");
  if (file.empty())
    return unlock_data(flags.data, common).map([](const unlocked_data& found) { return found.key; });
  const auto with = read_operator_key(file, "passphrase of " + flags.data, !holds_data_key(flags.data));
  return with ? open_or_make_data_key(flags.data, *with) : tl::make_unexpected(with.error());
}

/// Puts the keys in their place. They stand before the store does: a store without its keys is a copy.
result<public_key> settle_keys(const key_folder& keys, const std::optional<secret_bytes>& kept) {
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

int restore(const backup_flags& flags, const common_flags& common) {
  auto from = storage::backup_reader::open(flags.file);
  if (!from)
    return report(from.error(), common);
  const auto& manifest = from->manifest();
  storage::restore_options how;
  how.data = flags.data;
  how.node = flags.node;
  how.progress = progress_on_terminal("restored", common);
  auto heads = read_heads(flags.heads);
  if (!heads)
    return report(heads.error(), common);
  how.heads = std::move(*heads);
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
  const auto data_key = settle_data_key(flags, common, manifest.encrypted_store);
  if (!data_key)
    return report(data_key.error(), common);
  const auto signatures = work->rebuild(*data_key);
  if (!signatures)
    return report(signatures.error(), common);
  const auto link_key = settle_keys({fs::path(flags.data) / "keys", *data_key}, *keys);
  if (!link_key)
    return report(link_key.error(), common);
  storage::file_store files{flags.data, *data_key};
  if (auto published = storage::unpack_files(*from, files).and_then([&] { return work->publish(); }); !published)
    return report(published.error(), common);

  const auto data = fs::absolute(flags.data).string();
  if (common.json) {
    auto out = manifest_json(manifest);
    out.update({{"data", data}, {"node", work->node()}, {"link_key", link_key->hex()}, {"signatures", *signatures}});
    print(out);
    return exit_good;
  }
  std::cout << paint(colour::green, "restored") << "  node " << harmless(work->node()) << " in " << data << "\n  as it was at "
            << utc_text(value(manifest.time)) << "; " << *signatures << " signatures hold\n  head " << head_text(manifest) << "\n"
            << "What was accepted later is gone here. Authors are told when they write again; see \"Restore\" in docs/operations.md.\n"
            << "What was erased later is back: erase it again before clients attach (docs/retention.md).\n";
  if (manifest.members.size() > 1)
    std::cout << "for cluster.conf, on every node:\n  [nodes." << harmless(work->node()) << "]\n  link_key = \"" << link_key->hex()
              << "\"\nnext:  the same for the other nodes; start them when no node is left that runs with its old store\n";
  else
    std::cout << "next:  signet node --config FILE --name " << harmless(work->node()) << "   where FILE names this directory as its data\n";
  return exit_good;
}

} // namespace

void add_backup_commands(CLI::App& app, invocation& call) {
  auto flags = std::make_shared<backup_flags>();

  auto* taken = app.add_subcommand("backup", "copy the log of a node, which may run, into one file that can be checked and restored");
  taken->add_option("TO", flags->file, "a file that does not exist, or a directory")->required();
  taken->add_option("--data", flags->data, "the node's data directory")->capture_default_str()->option_text("DIR");
  taken->add_flag("--without-files", flags->without_files, "leave out the files that messages name");
  taken->add_flag("--with-keys", flags->with_keys, "with the node's secret keys; then it is always locked");
  taken->add_option("--passphrase-file", flags->passphrase_file, "lock all of it with the first line of this file, or with a key file; - asks")
    ->option_text("FILE");
  taken->add_flag("--clear", flags->clear, "of an encrypted node: do not lock it; else what opens the node opens the backup");
  add_key_file(*taken, call);
  add_json(*taken, call);
  example(*taken, "signet backup /var/backups/signet --data signet-data");
  taken->callback([flags, &call] { call.code = backup(*flags, call.flags); });

  auto* restored = app.add_subcommand("restore", "make a data directory from a backup, which is checked before the store gets its name");
  restored->add_option("BACKUP", flags->file, "a file made by signet backup")->required();
  restored->add_option("--data", flags->data, "an empty directory, or one that holds only keys/ and files/")->required()->option_text("DIR");
  restored->add_option("--name", flags->node, "whose store it shall be, when all nodes of a cluster are lost")->option_text("NODE");
  restored->add_option("--head", flags->heads, "a head that must stand in it: INDEX:HASH; repeatable")->option_text("HEAD");
  restored->add_option("--passphrase-file", flags->passphrase_file, "what the backup was locked with, if not with --key-file; - asks")
    ->option_text("FILE");
  restored->add_flag("--clear", flags->clear, "leave the new store in the clear, although that of the backup was encrypted");
  add_key_file(*restored, call);
  restored->add_flag("--new-keys", flags->new_keys, "the node's keys are lost: make others");
  add_json(*restored, call);
  example(*restored, "signet restore signet-2026-11-22T160000Z.backup --data restored");
  restored->callback([flags, &call] { call.code = restore(*flags, call.flags); });
}

} // namespace signet::cli
