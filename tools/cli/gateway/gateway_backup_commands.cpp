// signet gateway backup|restore

#include "gateway/accounts/backup_series.hpp"
#include "gateway/accounts/key_backup.hpp"
#include "gateway/store/state_backup.hpp"
#include "messages/envelope/secret_file.hpp"
#include "tools/cli/gateway/gateway_editor.hpp"
#include "tools/cli/unlocking.hpp"

#include <iostream>
#include <nlohmann/json.hpp>

namespace signet::cli {
namespace {

struct key_backup_flags {
  std::string file, passphrase_file;
};

/// Returns where the backup is.
result<std::string> store_accounts(const gateway::gateway_home& files, const std::string& to, bytes_view document) {
  if (!storage::is_backup_target(to))
    return write_secret_file(std::filesystem::absolute(to), document).transform([&] { return to; });
  return storage::backup_target::open(to).and_then([&](const storage::backup_target& target) {
    return files.load_key().and_then([&](const signing_key& own) {
      return gateway::add_backup(target, own.public_half(), document, print_warning);
    });
  });
}

/// Empty if no gateway has run here.
bytes read_state(const account_editor& editor) {
  const auto store = editor.read_store();
  if (!store && store.error().code != ec::not_found)
    print_warning("the backup has no sessions, retained messages or idempotency keys: " + render(store.error()));
  return store ? gateway::gather_state((*store)->read()) : bytes{};
}

int back_up_accounts(const key_backup_flags& flags, const common_flags& common) {
  const auto files = find_gateway_home(common);
  const auto key = read_operator_key(flags.passphrase_file, "passphrase of " + flags.file, true);
  // The gateway's key identifies its series of backups, so it must exist before the first one is gathered.
  const auto editor = key.and_then([&](const auto&) { return account_editor::open_to_read(common); });
  const auto ready = editor.and_then([&](const auto&) {
    return storage::is_backup_target(flags.file) ? files.load_key().transform([](const auto&) {}) : status{};
  });
  const auto accounts = ready.and_then([&] { return gateway::gather_accounts(files, read_state(*editor)); });
  if (accounts && accounts->count == 0)
    return report({ec::not_found, "there are no accounts in " + files.directory().string() + "; check --home"}, common);
  const auto file = accounts.and_then([&](const auto& all) { return gateway::encrypt_accounts(all, *key); })
                        .and_then([&](const bytes& document) { return store_accounts(files, flags.file, document); });
  if (!file)
    return report(file.error(), common);
  if (common.json)
    print({{"file", *file}, {"accounts", accounts->count}});
  else
    std::cout << "saved " << accounts->count << (accounts->count == 1 ? " account" : " accounts") << " in " << *file
              << "\n";
  return exit_good;
}

int restore_accounts(const key_backup_flags& flags, const common_flags& common) {
  const auto files = find_gateway_home(common);
  const auto key = read_operator_key(flags.passphrase_file, "passphrase of " + flags.file);
  if (files.replication() || !common.gateway_data.empty())
    return report(
        {ec::configuration,
         "the cluster stores this gateway; restore into a new --home, and then run signet gateway replicate there"},
        common);
  const auto held = key.and_then([&](const operator_key&) { return files.lock_accounts(); });
  const auto outcome =
      held.and_then([&](const home::lock&) { return gateway::restore_key_backup(files, *key, flags.file); });
  if (!outcome)
    return report(outcome.error(), common);
  if (const auto state = gateway::restore_state(files.store(), outcome->state, outcome->ids); !state)
    print_warning("sessions, retained messages and idempotency keys were not restored: " + render(state.error()));
  for (const auto& file : outcome->kept)
    print_warning(
        file +
        " differs from the backup and was not replaced; to get the backup's version, restore into another --home");
  const auto& names = outcome->restored;
  for (const auto& [name, who] : outcome->shadowed)
    print_warning(
        std::string{name}.append(" names another identity in this home; send to the account as ").append(who));
  for (const auto& name : outcome->removed)
    print_warning(name + " was removed after this backup, and is not restored");
  if (common.json)
    print({{"restored", names}, {"kept", outcome->kept}});
  else
    std::cout << "restored " << names.size() << (names.size() == 1 ? " account" : " accounts") << " in "
              << files.directory().string() << "\n  stop the earlier gateway before you run this one\n"
              << "  if the nodes were restored with new keys, delete " << (files.directory() / "clusters.json").string()
              << "\n";
  return exit_good;
}

} // namespace

void add_gateway_backup_commands(CLI::App& parent, invocation& call) {
  auto flags = std::make_shared<key_backup_flags>();
  const auto add_command = [&](const std::string& name, const std::string& means, const std::string& file_means,
                               int (*run)(const key_backup_flags&, const common_flags&)) {
    auto* command = parent.add_subcommand(name, means);
    command->add_option("FILE", flags->file, file_means)->required()->check(not_empty());
    command
        ->add_option("--passphrase-file", flags->passphrase_file,
                     "Passphrase file or key file that encrypts the backup; - prompts for a passphrase")
        ->required()
        ->check(not_empty())
        ->option_text("FILE");
    add_home(*command, call);
    add_json(*command, call);
    example(*command, "signet gateway " + name + " gateway.backup --passphrase-file passphrase.txt");
    command->callback([flags, run, &call] { call.code = run(*flags, call.flags); });
  };
  add_command("backup", "Write the accounts with their keys, sessions and idempotency keys to an encrypted file",
              "New file to create, an existing directory, or s3://BUCKET/PREFIX", back_up_accounts);
  add_command("restore", "Restore the accounts of a backup; existing files are not replaced",
              "Backup file, or a directory or s3://BUCKET/PREFIX for the newest backup there", restore_accounts);
}

} // namespace signet::cli
