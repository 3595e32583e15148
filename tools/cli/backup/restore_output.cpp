#include "tools/cli/backup/restore_output.hpp"

#include "messages/envelope/key_lifetimes.hpp"
#include "messages/seams.hpp"
#include "messages/util/typed_values.hpp"
#include "storage/setup/cluster_keys.hpp"
#include "storage/views/ask_store.hpp"
#include "storage/views/read.hpp"
#include "tools/cli/backup/backup_output.hpp"
#include "tools/cli/backup/bot_secret.hpp"
#include "tools/cli/client_library.hpp"

#include <iostream>
#include <nlohmann/json.hpp>

namespace signet::cli {
namespace {

namespace fs = std::filesystem;

bool is_given(const storage::erasure_list& list) { return list.since != wall_ms{UINT64_MAX}; }

void warn_of_erasures(const storage::erasure_list& list, wall_ms backup_time) {
  if (!is_given(list))
    std::cerr << "signet: warning: no erasure list was given, so whatever was erased after the backup is readable "
                 "again, and what was revoked is valid. If you have a list from "
                 "signet retention erasures, restore again into a new directory, with --erasures FILE\n";
  else if (list.since > backup_time)
    std::cerr
        << "signet: warning: the erasure list may lack messages and inboxes that were erased between the backup and "
        << utc_text(value(list.since)) << ". Add an older list with another --erasures\n";
}

void warn_of_renumbered_erasures(const fs::path& data, const key_folder& keys, const storage::erasure_list& list) {
  const auto find_rollback = [&](const storage::read_txn& txn) {
    return storage::find_rollback_before_erasures(list, storage::read_applied(txn).last_time);
  };
  if (const auto restored = storage::ask_store(data, keys.encrypted_by, find_rollback).value_or(std::nullopt))
    std::cerr << "signet: warning: a restore at " << utc_text(value(*restored))
              << " rolled this backup back. Messages that were resent and erased after that may be readable again, "
                 "because this backup can hold them under other links. Ask users to check what they have erased since "
                 "then (docs/reference/restore-effects.md)\n";
}

/// A device deletes an encryption key seven days after it has replaced it, and an older backup may still announce that
/// key.
void warn_of_deleted_encryption_keys(wall_ms backup_time) {
  if (value(system_clock().wall()) > value(backup_time) + encryption_key_grace_ms)
    std::cerr << "signet: warning: this backup is more than 7 days old, so it may announce encryption keys that "
                 "devices have since deleted. Until such a device reconnects, a private message to it is refused or "
                 "may be unreadable. Ask all users to connect each of their devices before they send anything "
                 "(docs/reference/restore-effects.md)\n";
}

void warn_of_missing_secret(const fs::path& data, const key_folder& keys, bool has_peers) {
  if (lacks_bot_secret(data, keys))
    std::cerr << "signet: warning: the cluster has bots, but neither this backup nor " << keys.path.string()
              << " has their cluster secret (cluster.seed). No bot can resume unless "
              << (has_peers ? "another node has it, or " : "")
              << "you restore again with --config, or with the saved keys of a node (docs/operate/backup.md)\n";
}

void print_next_steps(const restore_flags& flags, const std::string& node, bool has_peers) {
  if (!flags.config.empty())
    std::cout << "Clients must trust any new node keys; see Finish the restore in docs/operate/restore.md.\n"
              << "next:  systemctl enable --now signet@" << harmless(node) << "   or:  signet node --config "
              << flags.config << " --name " << harmless(node) << "\n";
  else if (has_peers)
    std::cout
        << "next:  restore the other nodes; start them only after every node with an old store has been stopped\n";
  else
    std::cout << "next:  signet node --config FILE --name " << harmless(node)
              << "   where FILE sets this directory as the node's data directory\n";
  std::cout << "then:  the restored cluster is on hold: you can inspect it, but it serves no clients and runs no bots. "
               "If it replaces the original cluster, run on one node:\n       signet cluster go-live --data "
            << fs::absolute(flags.data).string() << "\n";
}

/// Files that a backup leaves out on request are expected to be copied by other means.
int report_missing(const restore_flags& flags, const storage::backup_manifest& manifest,
                   std::span<const storage::file_row> missing) {
  if (missing.empty())
    return exit_good;
  if (flags.without_files) {
    std::cerr << "signet: warning: " << files_text(missing.size())
              << " not restored. The node reads such files from the "
              << "bucket for files or from other nodes. Check that with: signet cluster files --data DATA\n";
    return exit_good;
  }
  const bool left_out = manifest.files_missing == 0 && manifest.size_bytes(storage::backup_part_kind::files) == 0;
  std::cerr << "signet: " << (left_out ? "warning: this backup was taken without files" : "the restore is incomplete")
            << ": the store is in place, and " << files_text(missing.size()) << (missing.size() == 1 ? " is" : " are")
            << " missing. Copy the files into files/ from a copy of this node's directory, or let it fetch them "
               "from other nodes. "
            << "Then run: signet cluster files --data DATA\n";
  list_missing_files(missing);
  return left_out ? exit_good : exit_refused;
}

} // namespace

int report_restore(const restore_flags& flags, const completed_restore& done, const common_flags& common) {
  const auto& manifest = done.manifest;
  const bool has_peers = manifest.members.size() > 1;
  warn_of_erasures(done.erased, manifest.time);
  warn_of_renumbered_erasures(flags.data, done.keys, done.erased);
  warn_of_deleted_encryption_keys(manifest.time);
  warn_of_missing_secret(flags.data, done.keys, has_peers);
  if (done.leaves_out_segments)
    std::cerr << "signet: warning: the continuous backup has later records, which were not applied because you named "
                 "one backup. To apply them, restore again with --until latest\n";

  const auto data = fs::absolute(flags.data).string();
  if (common.json) {
    auto out = manifest_json(manifest);
    out.update({{"data", data},
                {"file", done.url},
                {"node", done.node},
                {"link_key", done.link_key.hex()},
                {"signatures", done.signatures},
                {"missing_files", ids_of(done.left.missing_files)},
                {"erasures", done.left.erasures},
                {"revocations", done.left.revocations},
                {"segments", done.segments},
                {"next", "signet cluster go-live --data " + data}});
    print(out);
    return report_missing(flags, manifest, done.left.missing_files);
  }
  std::cout << paint(colour::green, "restored") << "  node " << harmless(done.node) << " in " << data
            << "\n  as it was at " << utc_text(value(manifest.time)) << "; " << done.signatures
            << " signatures verified\n  head " << head_text(manifest) << "\n  from " << harmless(done.url)
            << (done.segments > 0 ? " and the continuous backup" : "") << "\n"
            << "Messages accepted after that time are not in this store. A client that still has them resends them "
               "when it connects; "
               "see docs/reference/restore-effects.md.\n"
            << "When it goes live, the cluster deletes what has expired (it is now "
            << utc_text(value(system_clock().wall())) << " by this machine's clock).\n";
  for (const auto& [rule, ttl] : ttl_fields)
    if (manifest.retention.*ttl != retention_ttls{}.*ttl && manifest.retention.*ttl != ttl_forever)
      std::cout << "  retention rule in this backup: --" << rule << " " << span_text(manifest.retention.*ttl) << "\n";
  if (is_given(done.erased))
    std::cout << "It also applies " << done.left.erasures << (done.left.erasures == 1 ? " erasure" : " erasures")
              << " and " << done.left.revocations << (done.left.revocations == 1 ? " revocation" : " revocations")
              << " that the restored log lacks. The erasure list is current as of " << utc_text(value(done.erased.time))
              << "; repeat any later erasure or ban yourself.\n";
  if (flags.new_keys && done.has_keys_in_backup && manifest.node == done.node)
    std::cout << "The backup holds this node's own keys, which a restore without --new-keys would use.\n";
  if ((has_peers || !done.keeps_link_key) && flags.config.empty())
    std::cout << (done.keeps_link_key ? "the node keeps its link key, so cluster.conf should already have:"
                                      : "for cluster.conf, on every node:")
              << "\n  [nodes." << harmless(done.node) << "]\n  link_key = \"" << done.link_key.hex() << "\"\n";
  if (has_peers && flags.config.empty())
    std::cout << "Every node must reach this head, so restore the others from " << harmless(done.url)
              << (done.segments > 0 ? " with --until " + utc_text(value(manifest.time)) : "") << "\n";
  print_next_steps(flags, done.node, has_peers);
  return report_missing(flags, manifest, done.left.missing_files);
}

} // namespace signet::cli
