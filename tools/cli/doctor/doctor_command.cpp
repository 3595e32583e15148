// signet doctor

#include "actors/bots/sandbox/sandbox.hpp"
#include "storage/backup/backup_target.hpp"
#include "storage/backup/directory_owner.hpp"
#include "storage/lmdb/map_fault.hpp"
#include "storage/setup/encryption.hpp"
#include "tools/cli/bots/bot_program.hpp"
#include "tools/cli/build_kind.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/doctor/bucket_checks.hpp"
#include "tools/cli/doctor/facts.hpp"
#include "tools/cli/client_library.hpp"
#include "tools/cli/doctor/production_checks.hpp"
#include "tools/cli/unlocking.hpp"

#include <algorithm>
#include <csignal>
#include <iostream>
#include <nlohmann/json.hpp>
#include <unistd.h>

namespace signet::cli {
namespace {

struct doctor_flags {
  std::string config, name = "node-1", bucket;
};

constexpr unsigned patience_s = 10;

/// Starts a harmless program as the node starts those of bots. What keeps it from starting is said on standard error.
int try_sandbox() {
  ::unsetenv(unconfined_bots_variable);  // is there one at all?
  const auto harmless_program = read_file("/usr/bin/true", 1U << 20);
  const auto file = hold_program("true", harmless_program ? bytes_view{*harmless_program} : bytes_view{});
  auto command = sandbox_arguments({.bot = "doctor", .arguments = {}});
  command.insert(command.begin(), "/proc/self/exe");
  const auto done = run_command(command, patience_s, file.get());
  return done ? done->status : sandbox_failed;
}

/// The library itself does not tell.
std::string find_libraft() {
  const auto done = run_command({"dpkg-query", "--show", "--showformat=${Version}", "libraft0"}, patience_s);
  return done && done->status == 0 ? done->output : std::string{};
}

/// Makes nothing: a data directory gets its key from the node. What a terminal or the service manager hands over is not at hand here.
status unlock_as_the_node(node_settings& settings) {
  const auto& file = settings.storage.key_file;
  if (file == "-" || file.starts_with("/run/credentials/") || !holds_data_key(settings.data))
    return {};
  const auto with = read_operator_key(file, "passphrase of " + settings.data.string());
  auto key = with ? open_data_key(settings.data, *with) : std::unexpected(with.error());
  if (!key)
    return std::unexpected(key.error());
  settings.encrypted_by = std::move(*key);
  return {};
}

status check_backup_directory_owner(const bucket_user& node) {
  if (!node.settings.backup.location.starts_with('/'))
    return {};
  storage::backup_options how;
  how.data = node.settings.data;
  how.file = node.settings.backup.location + "/";
  how.encrypted_by = node.encrypted_by;
  return storage::check_directory_owner(how);
}

void add_bucket_findings(const bucket_user& node, const doctor_flags& flags, std::vector<finding>& found) {
  for (const auto& url : flags.bucket.empty() ? bucket_locations(node) : std::vector{flags.bucket})
    std::ranges::move(examine_bucket(url, node), std::back_inserter(found));
  const auto& settings = node.settings;
  if (const auto& to = settings.backup.location; to.starts_with('/') && (!storage::is_backup_target(to) || ::access(to.c_str(), W_OK) != 0))
    found.push_back({severity::problem, "backup", to + " is not a directory in which " + node.facts.user + " can write. Next: create or mount it"});
  else if (const auto owned = check_backup_directory_owner(node); !owned)
    found.push_back({severity::problem, "backup", owned.error().context});
  const auto& file = settings.backup.passphrase_file;
  if (settings.backup.location.empty() || file.empty() || file.starts_with("/run/credentials/"))
    return;
  if (const auto key = read_operator_key(file, "passphrase of the backups", true); !key)
    found.push_back({severity::problem, "backup", "backup.passphrase_file: " + key.error().context});
}

int examine_machine(node_settings settings, const doctor_flags& flags, const common_flags& common) {
  settings.data = (std::filesystem::absolute(settings.data) / "").lexically_normal().parent_path();
  storage::exit_on_map_fault(settings.data);
  ::signal(SIGPIPE, SIG_IGN);
  std::shared_ptr<const data_key> encrypted_by;
  auto facts = gather_facts(settings, [&](node_settings& unlocked) {
    return unlock_as_the_node(unlocked).transform([&] { encrypted_by = unlocked.encrypted_by; });
  });
  if (!facts)
    return report(facts.error(), common);
  facts->bot_sandbox = try_sandbox();
  facts->libraft = find_libraft();
  auto found = examine(settings, *facts);
  if (const auto warning = production_warning(); !flags.config.empty() && !warning.empty())
    found.push_back({severity::warning, "build", warning});
  add_bucket_findings({settings, *facts, encrypted_by, flags.bucket.empty() || !flags.config.empty()}, flags, found);
  const auto gaps = flags.config.empty() ? std::vector<finding>{} : find_production_gaps({settings, *facts, encrypted_by});
  const auto count = [&](severity how) { return std::count_if(found.begin(), found.end(), [&](const finding& each) { return each.how == how; }); };
  const auto problems = count(severity::problem), warnings = count(severity::warning);
  if (common.json) {
    auto checks = nlohmann::json::array();
    for (const auto& each : found)
      checks.push_back({{"level", name(each.how)}, {"check", each.check}, {"says", each.says}});
    auto production = nlohmann::json::array();
    for (const auto& each : gaps)
      production.push_back({{"check", each.check}, {"says", each.says}});
    print({{"good", problems == 0}, {"node", settings.name}, {"data", settings.data.string()}, {"problems", problems},
           {"warnings", warnings}, {"checks", checks}, {"production", production}});
    return problems == 0 ? exit_good : exit_refused;
  }
  for (const auto& each : found) {
    const auto shade = each.how == severity::good ? colour::green : each.how == severity::warning ? colour::yellow : colour::red;
    const auto level = std::string{name(each.how)};
    std::cout << paint(shade, level) << std::string(9 - level.size(), ' ') << each.check << std::string(15 - each.check.size(), ' ')
              << harmless(each.says) << "\n";
  }
  if (!gaps.empty())
    std::cout << "still missing for production:\n";
  for (const auto& each : gaps)
    std::cout << std::string(9, ' ') << each.check << std::string(15 - each.check.size(), ' ') << harmless(each.says) << "\n";
  std::cout << problems << (problems == 1 ? " problem, " : " problems, ") << warnings << (warnings == 1 ? " warning" : " warnings") << "\n";
  if (flags.config.empty())
    std::cout << "checked the settings of signet dev; to check a configured node, run: signet doctor --config FILE --name NODE\n";
  return problems == 0 ? exit_good : exit_refused;
}

} // namespace

void add_doctor_command(CLI::App& app, invocation& call) {
  auto flags = std::make_shared<doctor_flags>();
  auto* doctor = app.add_subcommand("doctor", "Check this machine for problems that affect a node, before it starts or while it runs");
  doctor->add_option("--config", flags->config, "Path to the cluster configuration file (default: check the settings of signet dev)")
    ->option_text("FILE");
  doctor->add_option("--name", flags->name, "Name of this node in the configuration file")->capture_default_str()->option_text("NODE");
  doctor->add_option("--bucket", flags->bucket, "Check access to this s3://BUCKET/PREFIX (default: the node's locations for backups and files)")
    ->check(not_empty())->option_text("LOCATION");
  add_json(*doctor, call);
  doctor->footer("Exit codes: 0 no problems (warnings are possible), 1 problems found, 73 invalid configuration.\n"
                 "Example:\n"
                 "  signet doctor --config cluster.conf --name node-1");
  doctor->callback([flags, &call] {
    node_settings for_yourself;
    for_yourself.listen.ws = "127.0.0.1:8083";
    const auto environment = signet_environment();
    auto settings = flags->config.empty()
                      ? apply_environment(for_yourself, environment).transform([&] { return for_yourself; })
                      : load_settings(flags->config, flags->name, environment);
    call.code = settings ? examine_machine(std::move(*settings), *flags, call.flags) : report(settings.error(), call.flags);
  });
}

} // namespace signet::cli
