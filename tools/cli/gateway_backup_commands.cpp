// signet gateway backup|restore

#include "gateway/accounts/key_backup.hpp"
#include "tools/cli/gateway_commands.hpp"
#include "tools/cli/unlocking.hpp"

#include <iostream>
#include <nlohmann/json.hpp>

namespace signet::cli {
namespace {

struct key_backup_flags {
  std::string file, passphrase_file;
};

int back_up_accounts(const key_backup_flags& flags, const common_flags& common) {
  const auto files = find_gateway_home(common);
  const auto key = read_operator_key(flags.passphrase_file, "passphrase of " + flags.file, true);
  const auto held = key.and_then([&](const operator_key&) { return files.lock_accounts(); });
  const auto count =
      held.and_then([&](const home::lock&) { return gateway::write_key_backup(files, *key, flags.file); });
  if (!count)
    return report(count.error(), common);
  if (common.json)
    print({{"file", flags.file}, {"accounts", *count}});
  else
    std::cout << "saved " << *count << (*count == 1 ? " account" : " accounts") << " in " << flags.file << "\n";
  return exit_good;
}

int restore_accounts(const key_backup_flags& flags, const common_flags& common) {
  const auto files = find_gateway_home(common);
  const auto key = read_operator_key(flags.passphrase_file, "passphrase of " + flags.file);
  const auto held = key.and_then([&](const operator_key&) { return files.lock_accounts(); });
  const auto outcome =
      held.and_then([&](const home::lock&) { return gateway::restore_key_backup(files, *key, flags.file); });
  if (!outcome)
    return report(outcome.error(), common);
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
              << files.directory().string() << "\n  stop the earlier gateway before you run this one\n";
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
  add_command("backup",
              "Write the accounts, their keys and the pinned node keys to an encrypted file, without the store",
              "File to create; an existing file is not replaced", back_up_accounts);
  add_command("restore", "Restore the accounts of a backup; existing files are not replaced",
              "File that signet gateway backup wrote", restore_accounts);
}

} // namespace signet::cli
