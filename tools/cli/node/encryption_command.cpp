// signet encryption on, off, change-key, new-key

#include "storage/lmdb/map_fault.hpp"
#include "storage/setup/encryption.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/unlocking.hpp"

#include <iostream>
#include <nlohmann/json.hpp>
#include <sys/stat.h>

namespace signet::cli {
namespace {

namespace fs = std::filesystem;

struct encryption_flags {
  std::string data = "signet-data", new_key_file, file;
};

int done(const common_flags& common, const char* what, const std::string& data, const std::string& next) {
  if (common.json)
    print({{"data", fs::absolute(data).string()}, {"encryption", what}});
  else
    std::cout << paint(colour::green, what) << "  " << fs::absolute(data).string() << "\n" << next << "\n";
  return exit_good;
}

encryption_options options_of(const encryption_flags& flags, const common_flags& common) {
  return {.data = flags.data, .progress = rewriting_progress(common)};
}

/// Whoever takes that disk away has both.
std::string warning_of(const std::string& key_file, const fs::path& data) {
  struct stat key {}, store {};
  const bool together = ::stat(key_file.c_str(), &key) == 0 && ::stat(data.c_str(), &store) == 0 && key.st_dev == store.st_dev;
  return together ? "\n       " + paint(colour::yellow, "the key is on the same disk as the data") + ": move it to another disk, or only "
      "copies of the data are protected" : "";
}

std::string line_for_conf(const std::string& file) {
  return "in cluster.conf, [storage] key_file = \"" + (file == "-" ? file : fs::absolute(file).string()) + "\"";
}

/// What was put aside is not rewritten: it may be damaged.
std::string stores_aside(const fs::path& data) {
  std::string out;
  std::error_code failed;
  for (fs::directory_iterator each{data, failed}, end; !failed && each != end; each.increment(failed))
    if (each->path().filename().string().starts_with("set-aside-"))
      out += "\nthis set-aside store was not converted: " + each->path().string() + "; delete it when you do not need it";
  return out;
}

int encrypt(const encryption_flags& flags, const common_flags& common) {
  storage::exit_on_map_fault(flags.data);
  const auto with = read_operator_key(key_file_of(common), "passphrase of " + flags.data, !holds_data_key(flags.data));
  if (!with)
    return report(with.error(), common);
  if (auto encrypted = encrypt_data(options_of(flags, common), *with); !encrypted)
    return report(encrypted.error(), common);
  return done(common, "encrypted", flags.data,
              "next:  " + line_for_conf(key_file_of(common)) + "; then start the node\n"
                "       signet backup, verify and log need --key-file from now on, including scheduled runs\n"
                "       earlier copies of its keys cannot decrypt it; make a new copy of " + (fs::absolute(flags.data) / "keys").string() +
                warning_of(key_file_of(common), flags.data) + stores_aside(flags.data));
}

int decrypt(const encryption_flags& flags, const common_flags& common) {
  storage::exit_on_map_fault(flags.data);
  const auto with = read_operator_key(key_file_of(common), "passphrase of " + flags.data);
  if (!with)
    return report(with.error(), common);
  if (auto decrypted = decrypt_data(options_of(flags, common), *with); !decrypted)
    return report(decrypted.error(), common);
  return done(common, "decrypted", flags.data, "next:  remove storage.key_file from cluster.conf; then start the node" +
      stores_aside(flags.data));
}

int change_key(const encryption_flags& flags, const common_flags& common) {
  const auto from = read_operator_key(key_file_of(common), "passphrase of " + flags.data);
  if (!from)
    return report(from.error(), common);
  const auto to = read_operator_key(flags.new_key_file, "new passphrase of " + flags.data, true);
  if (!to)
    return report(to.error(), common);
  if (auto changed = change_lock(flags.data, *from, *to); !changed)
    return report(changed.error(), common);
  return done(common, "changed", flags.data,
              "next:  " + line_for_conf(flags.new_key_file) + "; then restart the node, whose scheduled backups fail until then. "
              "Earlier copies, backups and archives still need the old key, so keep it for as long as you keep them");
}

int make_key(const encryption_flags& flags, const common_flags& common) {
  if (auto made = operator_key::make_key_file(flags.file, system_random()); !made)
    return report(made.error(), common);
  if (common.json)
    print({{"file", fs::absolute(flags.file).string()}});
  else
    std::cout << "a new key is in " << fs::absolute(flags.file).string() << "; keep a copy elsewhere, because the data cannot be "
        "decrypted without it\n";
  return exit_good;
}

} // namespace

void add_encryption_commands(CLI::App& app, invocation& call) {
  auto flags = std::make_shared<encryption_flags>();
  auto* encryption = app.add_subcommand("encryption", "Turn encryption at rest on or off, and manage its key");
  encryption->require_subcommand(1);
  const auto subcommand = [&](const char* name, const char* help, const char* shown, int (*run)(const encryption_flags&, const common_flags&)) {
    auto* out = encryption->add_subcommand(name, help);
    add_json(*out, call);
    example(*out, shown);
    out->callback([flags, run, &call] { call.code = run(*flags, call.flags); });
    return out;
  };
  const auto of_data = [&](CLI::App* command) {
    add_data(*command, flags->data);
    add_key_file(*command, call);
    return command;
  };
  subcommand("new-key",
             "Generate a key file; an existing file is never overwritten", "signet encryption new-key /mnt/key/signet/disk.key", make_key)
    ->add_option("FILE", flags->file, "Path of the new key file, which should be on a different disk from the data")->required();
  of_data(subcommand("on", "Encrypt the store and keys of a stopped node; if interrupted, run it again to continue",
                     "signet encryption on --data signet-data --key-file /mnt/key/signet/disk.key", encrypt));
  of_data(subcommand("off", "Decrypt the store and keys of a stopped node; if interrupted, run it again to continue",
                     "signet encryption off --data signet-data --key-file /mnt/key/signet/disk.key", decrypt));
  of_data(subcommand("change-key", "Rotate the key file or passphrase without re-encrypting the data; the node may be running",
                     "signet encryption change-key --data signet-data --key-file old.key --new-key-file new.key", change_key))
    ->add_option("--new-key-file", flags->new_key_file, "New key file or passphrase file; - prompts for a passphrase")
      ->required()->option_text("FILE");
}

} // namespace signet::cli
