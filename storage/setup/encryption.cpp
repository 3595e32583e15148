#include "storage/setup/encryption.hpp"

#include "messages/util/failpoints.hpp"
#include "messages/util/sync_directory.hpp"
#include "storage/setup/founding.hpp"
#include "storage/setup/kept_keys.hpp"
#include "storage/tables/tables.hpp"

#include <algorithm>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

namespace signet {
namespace {

namespace fs = std::filesystem;
using shared_key = std::shared_ptr<const data_key>;

constexpr std::size_t lock_bytes_max = 1'024;

fs::path own_lock_of(const fs::path& data) { return data / "keys/data.key"; }

bool was_set_aside(const fs::path& data) {
  std::error_code ignored;
  return fs::weakly_canonical(data, ignored).filename().string().starts_with("set-aside-");
}

/// Of a damaged store nobody can tell.
bool is_surely(bool encrypted, const fs::path& data) {
  const auto found = storage::environment::encrypted(data);
  return found && *found == encrypted;
}

/// For reading: a store that was set aside shares the lock of the directory around it, if it needs one.
fs::path lock_of(const fs::path& data) {
  const auto own = own_lock_of(data);
  std::error_code ignored;
  return fs::exists(own, ignored) || !was_set_aside(data) || is_surely(false, data) ? own
                                                                                  : own_lock_of(fs::weakly_canonical(data, ignored).parent_path());
}

/// Stores that were set aside under this lock keep one of their own, or nobody could read them again.
status hand_lock_to_stores_aside(const fs::path& data) {
  const auto lock = read_secret_file(own_lock_of(data), lock_bytes_max);
  if (!lock)
    return std::unexpected(lock.error());
  std::error_code failed;
  for (fs::directory_iterator each{data, failed}, end; !failed && each != end; each.increment(failed)) {
    if (!was_set_aside(each->path()) || is_surely(false, each->path()) || fs::exists(own_lock_of(each->path())))
      continue;
    if (auto made = make_private_directory(each->path() / "keys"); !made)
      return made;
    if (auto kept = write_secret_file(own_lock_of(each->path()), lock->view(), standing_file::stays); !kept)
      return kept;
  }
  return failed ? fail(ec::io, "inspect " + data.string() + ": " + failed.message()) : status{};
}

shared_key share(data_key key) { return std::make_shared<const data_key>(std::move(key)); }

status write_lock(const fs::path& data, const data_key& key, const operator_key& with, standing_file other) {
  const auto lock = with.lock(key, system_random());
  if (!lock)
    return std::unexpected(lock.error());
  // Nothing is encrypted with a key that cannot be had back.
  if (const auto again = with.unlock(*lock); !again)
    return std::unexpected(again.error());
  return write_secret_file(own_lock_of(data), as_bytes(*lock + "\n"), other);
}

/// Those in the clear.
status encrypt_seeds(const fs::path& keys, const data_key& with) {
  key_folder{keys}.forget_unfinished();
  for (const auto seed : seed_files) {
    const auto clear = signing_key::load(keys / seed);
    if (!clear && (clear.error().code == ec::not_found || signing_key::load(keys / seed, &with)))
      continue;
    if (!clear)
      return std::unexpected(clear.error());
    if (auto saved = clear->save(keys / seed, &with, standing_file::is_replaced); !saved)
      return saved;
    SIGNET_FAILPOINT("seed_encrypted");
  }
  return {};
}

status decrypt_seeds(const fs::path& keys, const data_key& with) {
  for (const auto seed : seed_files) {
    const auto key = signing_key::load(keys / seed, &with);
    if (!key && key.error().code == ec::not_found)
      continue;
    if (!key)
      return std::unexpected(key.error());
    if (auto saved = key->save(keys / seed, nullptr, standing_file::is_replaced); !saved)
      return saved;
    SIGNET_FAILPOINT("seed_decrypted");
  }
  return {};
}

} // namespace

status may_change(const fs::path& data) {
  if (was_set_aside(data))
    return fail(ec::configuration, data.string() + " was set aside: it is left unchanged, and is read with the key of its parent "
                                                   "directory");
  struct stat about {};
  if (::stat(data.c_str(), &about) != 0 || about.st_uid == ::geteuid())
    return {};  // what is not there is said by others
  const auto* who = ::getpwuid(about.st_uid);
  const auto owner = who ? std::string{who->pw_name} : std::to_string(about.st_uid);
  return fail(ec::configuration, data.string() + " belongs to " + owner + ", who runs the node. Next: run the same command as " + owner + ": runuser -u " +
                                   owner + " -- signet …");
}

bool holds_data_key(const fs::path& data) {
  std::error_code ignored;
  return fs::exists(lock_of(data), ignored);
}

result<shared_key> open_data_key(const fs::path& data, const operator_key& with) {
  const auto file = lock_of(data);
  const auto text = read_secret_file(file, lock_bytes_max);
  if (!text)
    return std::unexpected(text.error());
  auto key = with.unlock(as_text(text->view()).substr(0, as_text(text->view()).find('\n')));
  if (!key)
    return fail(key.error(), file.string() + ": " + key.error().context);
  return share(std::move(*key));
}

result<shared_key> open_or_make_data_key(const fs::path& data, const operator_key& with, bool store_goes) {
  if (!holds_data_key(data)) {
    if (!store_goes && is_surely(true, data))
      return fail(ec::configuration, "the store in " + data.string() + " is encrypted, and " + own_lock_of(data).string() + ", which "
          "decrypts it, is missing. Next: restore it from your copy of the keys");
    if (!store_goes && storage::replica_store::present(data))
      return fail(ec::configuration, "storage.key_file is set, and the store in " + data.string() + " is not encrypted. Next: signet encryption on "
                                       "--data " + data.string() + " --key-file FILE; or remove storage.key_file from the configuration");
    for (const auto& directory : {data, data / "keys"})
      if (auto made = make_private_directory(directory); !made)
        return std::unexpected(made.error());
    const auto made = write_lock(data, data_key::generate(system_random()), with, standing_file::stays);
    if (!made && made.error().code != ec::already_exists)  // another process was faster
      return std::unexpected(made.error());
  }
  auto key = open_data_key(data, with);
  if (key)
    if (auto encrypted = encrypt_seeds(data / "keys", **key); !encrypted)  // that somebody has put there
      return std::unexpected(encrypted.error());
  return key;
}

status encrypt_data(const encryption_options& options, const operator_key& with) {
  const auto& data = options.data;
  if (auto may = may_change(data); !may)
    return may;
  if (!storage::replica_store::present(data))
    return fail(ec::not_found, data.string() + " contains no store; a new one is encrypted when storage.key_file is set");
  const auto encrypted = storage::environment::encrypted(data);
  if (!encrypted)
    return std::unexpected(encrypted.error());
  const bool begun = holds_data_key(data);
  auto key = begun ? open_data_key(data, with) : result<shared_key>{share(data_key::generate(system_random()))};
  if (!key)
    return std::unexpected(key.error());
  if (*encrypted) {
    // Decrypting it may have been killed, or somebody has put seeds there: nothing stays in the clear.
    if (const auto held = storage::environment::open({.directory = data, .encrypted_by = *key}, storage::all_tables())) {
      storage::forget_rewriting(data);
      storage::finish_shredding(data);
      if (auto done = encrypt_seeds(data / "keys", **key); !done)
        return done;
    }
    return fail(ec::already_exists, "the store in " + data.string() + " is encrypted");
  }
  return storage::rewrite_store({.data = data, .from = nullptr, .to = *key, .progress = options.progress,
                                 .before_swap = [&]() -> status {
                                   // Somebody else may have written or removed a lock before this one could begin.
                                   if (!holds_data_key(data))
                                     if (auto made = write_lock(data, **key, with, standing_file::stays); !made)
                                       return made;
                                   const auto stands = open_data_key(data, with);
                                   if (!stands)
                                     return std::unexpected(stands.error());
                                   if (!std::ranges::equal((*stands)->raw(), (*key)->raw()))
                                     return fail(ec::configuration, "another command has encrypted " + data.string() + " in the meantime; repeat the command");
                                   SIGNET_FAILPOINT("data_key_made");
                                   return encrypt_seeds(data / "keys", **key);
                                 }});
}

status decrypt_data(const encryption_options& options, const operator_key& with) {
  const auto& data = options.data;
  if (auto may = may_change(data); !may)
    return may;
  if (!holds_data_key(data))
    return fail(ec::not_found, data.string() + " is not encrypted");
  const auto encrypted = storage::environment::encrypted(data);
  if (!encrypted)
    return std::unexpected(encrypted.error());
  const auto key = open_data_key(data, with);
  if (!key)
    return std::unexpected(key.error());
  return storage::rewrite_store({.data = data, .from = *encrypted ? *key : nullptr, .to = nullptr,
                                 .progress = options.progress, .after_swap = [&]() -> status {
                                   if (auto decrypted = decrypt_seeds(data / "keys", **key); !decrypted)
                                     return decrypted;
                                   if (auto kept = hand_lock_to_stores_aside(data); !kept)
                                     return kept;
                                   if (std::error_code failed; !fs::remove(own_lock_of(data), failed))
                                     return fail(ec::io, "remove " + own_lock_of(data).string() + ": " + failed.message());
                                   return sync_directory(data / "keys");
                                 }});
}

status change_lock(const fs::path& data, const operator_key& from, const operator_key& to) {
  if (auto may = may_change(data); !may)
    return may;
  const auto key = open_data_key(data, from);
  if (!key)
    return std::unexpected(key.error());
  SIGNET_FAILPOINT("lock_before_change");
  auto changed = write_lock(data, **key, to, standing_file::is_replaced);
  SIGNET_FAILPOINT("lock_after_change");
  return changed;
}

} // namespace signet
