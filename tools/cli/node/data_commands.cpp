// signet log, signet verify, signet status

#include "actors/admin/admin_server.hpp"
#include "storage/views/pruned.hpp"
#include "storage/lmdb/map_fault.hpp"
#include "storage/log/event_log.hpp"
#include "storage/seals/seal_json.hpp"
#include "storage/tables/tables.hpp"
#include "storage/inspection/describe.hpp"
#include "storage/backup/file_upkeep.hpp"
#include "storage/verification/verify.hpp"
#include "tools/cli/backup/archives.hpp"
#include "tools/cli/ask_node.hpp"
#include "tools/cli/backup/bucket_command.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/heads.hpp"
#include "tools/cli/client_library.hpp"
#include "tools/cli/node/show_status.hpp"
#include "tools/cli/unlocking.hpp"

#include <filesystem>
#include <iostream>
#include <nlohmann/json.hpp>

namespace signet::cli {
namespace {

struct data_flags {
  std::string data = "signet-data";
  bool tree = false, contents = false, without_files = false, ready = false;
  std::uint64_t from = 1, limit = 0;
  std::vector<std::string> heads, checkpoints;
};

void print_record(const nlohmann::json& entry) {
  auto inner = entry.value("entry", nlohmann::json::object());
  const auto kind = inner.value("kind", entry.value("type", std::string()));
  std::cout << entry.value("index", 0ULL) << "  " << (inner.contains("time_ms") ? utc_text(inner.value("time_ms", 0ULL)) : std::string(24, ' '))
            << "  " << harmless(kind) << "  ";
  for (const char* shown_already : {"time_ms", "kind"})
    inner.erase(shown_already);
  if (entry.contains("events") && !entry["events"].empty())
    inner["events"] = entry["events"];
  std::cout << paint(colour::dim, inner.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace)) << "\n";
}

int log(const data_flags& flags, const common_flags& common) {
  storage::describe_options how;
  how.with_content = flags.contents;
  std::uint64_t shown = 0;
  const auto show = [&](const nlohmann::json& entry) {
    common.json ? print(entry) : print_record(entry);
    return std::cout && ++shown != flags.limit;
  };
  const auto files = find_archives(flags.data, common);
  if (!files)
    return report(files.error(), common);
  if (!files->empty()) {
    const auto done = visit_archives(*files, [&](log_index index, const storage::log_record& record) {
      return value(index) < flags.from || show(storage::describe_record(index, record, how));
    });
    return done ? exit_good : report(done.error(), common);
  }
  storage::exit_on_map_fault(flags.data);
  auto opened = open_store(flags.data, common);
  if (!opened)
    return report(opened.error(), common);
  // Printing may wait for a pager for days, and an open transaction makes a running node's file grow.
  log_index index{std::max<std::uint64_t>(flags.from, 1) - 1};
  const auto describe_next = [&] {
    const auto txn = (*opened)->read();
    return storage::describe_record(txn, index = storage::next_kept(txn, index), how);
  };
  return guarded(common, [&] {
    for (auto entry = describe_next(); !entry.is_null() && show(entry);)
      entry = describe_next();
    return exit_good;
  });
}

int verify(const data_flags& flags, const common_flags& common) {
  storage::verify_options how;
  auto heads = read_heads(flags.heads);
  if (!heads)
    return report(heads.error(), common);
  how.heads = std::move(*heads);
  for (const auto& file : flags.checkpoints) {
    const auto kept = read_kept_head(file);
    if (!kept)
      return report(kept.error(), common);
    how.checkpoints.push_back(*kept);
  }
  if (storage::s3::is_location(flags.data))
    return verify_bucket(flags.data, {how.heads, how.checkpoints}, common);
  if (const auto files = find_archives(flags.data, common); files && !files->empty())
    return verify_archives(*files, {how.heads, how.checkpoints}, common);
  auto unlocked = unlock_data(flags.data, common);
  if (!unlocked)
    return report(unlocked.error(), common);
  how.encrypted_by = std::move(unlocked->key);
  const bool progress = is_terminal(2) && !common.json;
  if (progress)
    how.progress = [](const storage::verify_progress& at) {
      std::cerr << "\r" << at.stage << " " << at.done << (at.total ? " of " + std::to_string(at.total) : "") << "      " << std::flush;
    };
  auto done = storage::verify(flags.data, how);
  if (progress)
    std::cerr << "\r" << std::string(60, ' ') << "\r";
  if (!done)
    return report(done.error(), common);
  if (auto read = flags.without_files || done->level != storage::verify_level::clean ? status{} : storage::verify_files(flags.data, how, *done); !read)
    return report(read.error(), common);
  if (common.json) {
    auto out = storage::to_json(*done);
    out["files"] = done->files;
    print(out);
    return static_cast<int>(done->level);
  }
  for (const auto& each : done->findings)
    std::cout << paint(colour::red, each.kind) << (each.table.empty() ? "" : "  " + each.table) << (each.key.empty() ? "" : "  " + each.key)
              << "  " << harmless(each.what) << "\n";
  if (done->findings_total > done->findings.size())
    std::cout << "and " << done->findings_total - done->findings.size() << " more findings\n";
  std::cout << done->records << " log records, " << done->signatures << " signatures, " << done->rows << " rows; head "
            << value(done->head) << ":" << done->head_hash.hex() << " in term " << value(done->head_term) << "\n";
  if (value(done->base_snapshot) != 0)
    std::cout << "recomputed from the snapshot at log index " << value(done->base_snapshot) << "\n";
  if (done->files > 0)
    std::cout << done->files << " files\n";
  switch (done->level) {
    case storage::verify_level::clean: std::cout << paint(colour::green, "verify OK") << "\n"; break;
    case storage::verify_level::repairable:
      std::cout << "REPAIRABLE: the log is intact, but "
                << (done->files > 0 ? "files are missing or damaged. Start the node and run: signet cluster files. A node in a cluster "
                    "fetches them again; a single node needs a backup (docs/operate/files.md)\n"
                                    : "its views are damaged. In a cluster, run: signet recover --config FILE --name NODE. For a single "
                                        "node, restore a backup (docs/operate/restore.md)\n");
      break;
    case storage::verify_level::needs_resync: std::cout << "DAMAGED: move this directory aside, then recover the node from its peers or "
        "restore a backup (docs/operate/restore.md)\n"; break;
    case storage::verify_level::tampering: std::cout << "EVIDENCE OF TAMPERING: keep this directory as it is, and find out who wrote to it\n"; break;
  }
  return static_cast<int>(done->level);
}

/// For scripts that wait: exit code 0 or 1.
int ready(const data_flags& flags, const common_flags& common) {
  auto answer = ask_admin(std::filesystem::path(flags.data) / "admin.sock", "/readyz");
  if (!answer)
    return report(answer.error().code == ec::io ? error{ec::not_leader, answer.error().context} : answer.error(), common);
  if (common.json)
    print({{"ready", true}});
  else
    std::cout << "ready\n";
  return exit_good;
}

int print_status(const data_flags& flags, const common_flags& common) {
  if (flags.ready)
    return ready(flags, common);
  const auto picture = ask_status(flags.data);
  if (!picture)
    return report(picture.error(), common);
  if (common.json) {
    print(picture->raw);
    return exit_good;
  }
  show_status(*picture, flags.tree);
  return exit_good;
}

} // namespace

result<std::vector<storage::known_head>> read_heads(const std::vector<std::string>& texts) {
  std::vector<storage::known_head> out;
  for (const auto& text : texts) {
    const auto colon = text.find(':');
    auto hash = colon == std::string::npos ? std::nullopt : digest::parse(text.substr(colon + 1));
    if (!hash || colon == 0 || text.find_first_not_of("0123456789") != colon)
      return fail(ec::configuration, "--head takes INDEX:HASH, as printed by an earlier verify, not \"" + text + "\"");
    out.push_back({log_index{std::strtoull(text.c_str(), nullptr, 10)}, *hash});
  }
  return out;
}

result<tree_head> read_kept_head(const std::string& file) {
  const auto text = read_saved_text(file, storage::seal_bytes_max);
  auto kept = text ? storage::read_tree_head(as_text(*text)) : std::unexpected(text.error());
  return kept ? kept : fail(kept.error(), file + ": " + kept.error().context);
}

void add_data_commands(CLI::App& app, invocation& call) {
  auto flags = std::make_shared<data_flags>();

  auto* logged = app.add_subcommand("log", "Print the event log of a running or stopped node, or of an archive");
  logged->add_option("DATA", flags->data, "Data directory, archive file, directory of archives, or s3://BUCKET/PREFIX")->capture_default_str();
  logged->add_option("--from", flags->from, "Log index of the first entry to print")->capture_default_str()->option_text("N");
  logged->add_option("--limit", flags->limit, "Maximum number of entries to print; 0 means no limit")
    ->capture_default_str()->option_text("N");
  logged->add_flag("--contents", flags->contents, "Include message contents");
  add_key_file(*logged, call);
  add_json(*logged, call);
  example(*logged, "signet log signet-data --json --from 10 --limit 5");
  logged->callback([flags, &call] { call.code = log(*flags, call.flags); });

  auto* verified = app.add_subcommand("verify",
                                      "Check the hash chain, signatures and views of a stopped node's store, or check an archive");
  verified->add_option("DATA", flags->data, "Data directory, archive file, directory of archives, or s3://BUCKET/PREFIX")->capture_default_str();
  verified->add_flag("--without-files", flags->without_files, "Do not check file attachments");
  verified->add_option("--head", flags->heads,
                       "Require the log to contain this INDEX:HASH, as printed by an earlier verify or backup; repeatable")
    ->option_text("HEAD");
  verified->add_option("--checkpoint", flags->checkpoints,
                       "Require the log to be consistent with this saved tree head or seal; repeatable")->option_text("FILE");
  add_key_file(*verified, call);
  add_json(*verified, call);
  verified->footer("Exit codes: 0 intact, 1 repairable, 2 damaged, 3 evidence of tampering, 71 unreadable.\n"
                   "Example:\n"
                   "  signet verify signet-data");
  verified->callback([flags, &call] { call.code = verify(*flags, call.flags); });
  auto* shown = app.add_subcommand("status", "Show the state and the problems of a node that is running on this machine");
  add_data(*shown, flags->data);
  shown->add_flag("--ready", flags->ready, "Check only whether the node serves clients; exit with 0 if it does");
  shown->add_flag("--tree", flags->tree, "Include the supervision tree");
  add_json(*shown, call);
  example(*shown, "signet status --data signet-data --tree");
  shown->callback([flags, &call] { call.code = print_status(*flags, call.flags); });
}

} // namespace signet::cli
