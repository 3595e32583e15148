#include "tools/cli/unlocking.hpp"

#include "messages/envelope/key_file.hpp"
#include "messages/util/bounded_input.hpp"
#include "messages/util/descriptor.hpp"
#include "storage/metadata/running_writer.hpp"
#include "storage/setup/encryption.hpp"
#include "storage/setup/secret_mode.hpp"
#include "storage/tables/tables.hpp"
#include "tools/cli/client_library.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <fcntl.h>
#include <iostream>
#include <mutex>
#include <sys/stat.h>
#include <termios.h>
#include <unistd.h>

namespace signet::cli {
namespace {

/// All of the input, or more than a key file may have. A terminal gives one line.
result<secret_bytes> read_key_input(int from, const std::string& name) {
  secret_bytes input{key_file_bytes_max + 1};
  const bool is_typed = ::isatty(from) != 0;
  std::size_t size = 0;
  for (bool goes_on = true; goes_on;) {
    const auto more = read_into(from, name, input.span().subspan(size, is_typed ? 1 : std::dynamic_extent));
    if (!more)
      return std::unexpected(more.error());
    size += *more;
    goes_on = is_typed && *more > 0 && size < input.view().size() && input.view()[size - 1] != '\n';
  }
  return secret_bytes::copy_of(input.view().first(size));
}

result<secret_bytes> ask_on_terminal(const std::string& question) {
  termios before{};
  if (::tcgetattr(STDIN_FILENO, &before) != 0)
    return fail(ec::configuration, "there is no terminal to ask for the " + question + "; name a file that holds it");
  auto silent = before;
  silent.c_lflag &= ~static_cast<tcflag_t>(ECHO);
  std::cerr << question << ": " << std::flush;
  ::tcsetattr(STDIN_FILENO, TCSAFLUSH, &silent);
  auto line = read_key_input(STDIN_FILENO, "the passphrase");
  ::tcsetattr(STDIN_FILENO, TCSAFLUSH, &before);
  std::cerr << "\n";
  return line;
}

result<secret_bytes> read_from(const std::string& file) {
  const descriptor in{::open(file.c_str(), O_RDONLY | O_CLOEXEC)};
  struct stat about {};
  if (!in || ::fstat(in.get(), &about) != 0)
    return fail(ec::configuration, file + ": " + std::strerror(errno));
  if (S_ISDIR(about.st_mode))
    return fail(ec::configuration, file + " is a directory; name the file that holds the key or the passphrase");
  if (S_ISREG(about.st_mode) && is_secret_exposed(file, static_cast<std::filesystem::perms>(about.st_mode & 0777U)))
    return fail(ec::configuration, "other users can read the key or passphrase; run: chmod 600 " + file);
  return read_key_input(in.get(), file);
}

} // namespace

std::string key_file_of(const common_flags& flags) {
  const auto* named = flags.key_file.empty() ? std::getenv(variable_of("storage.key_file").c_str()) : nullptr;
  return named != nullptr ? named : flags.key_file;
}

result<operator_key> read_operator_key(const std::string& file, const std::string& what, bool fresh) {
  if (file.empty())
    return fail(ec::configuration, "there is no " + what + ". Next: give a passphrase file or key file with --key-file FILE, or "
        "--key-file - to be prompted");
  auto line = file == "-" ? ask_on_terminal(what) : read_from(file);
  if (!line)
    return std::unexpected(line.error());
  if (file == "-" && fresh) {
    const auto again = ask_on_terminal(what + ", again");
    if (!again)
      return std::unexpected(again.error());
    if (!std::ranges::equal(line->view(), again->view()))
      return fail(ec::configuration, "the passphrases do not match; try again");
  }
  const auto warn_once = [warned = std::make_shared<std::once_flag>()](const std::string& text) {
    std::call_once(*warned, [&] { print_warning("warning: " + text); });
  };
  auto key = operator_key_in(line->view(), file == "-" ? "the typed passphrase" : file, warn_once);
  if (!key)
    return fail(ec::configuration, key.error().context);
  return (fresh ? key->check_can_lock() : status{}).transform([&] { return std::move(*key); });
}

result<unlocked_data> unlock_data(const std::filesystem::path& data, const common_flags& flags) {
  if (!holds_data_key(data))
    return unlocked_data{};
  const auto file = key_file_of(flags);
  if (file.empty())
    return fail(ec::configuration, data.string() + " is encrypted. Next: give the file that storage.key_file names in cluster.conf with "
        "--key-file FILE (- prompts for a passphrase)");
  auto with = read_operator_key(file, "passphrase of " + data.string());
  auto key = with ? open_data_key(data, *with) : std::unexpected(with.error());
  if (!key)
    return std::unexpected(key.error());
  return unlocked_data{std::move(*key), std::move(*with)};
}

status unlock_node(node_settings& settings, bool recovers) {
  const auto& file = settings.storage.key_file;
  const bool holds = holds_data_key(settings.data);
  if (file.empty())
    return holds ? fail(ec::configuration, settings.data.string() + " is encrypted. Next: set storage.key_file in cluster.conf, or "
                                             "SIGNET_STORAGE_KEY_FILE, to the file that opens it")
                 : status{};
  const auto with = read_operator_key(file, "passphrase of " + settings.data.string(), !holds);
  auto key = with ? open_or_make_data_key(settings.data, *with, recovers) : std::unexpected(with.error());
  if (!key)
    return std::unexpected(key.error());
  settings.encrypted_by = std::move(*key);
  return {};
}

result<std::unique_ptr<storage::environment>> open_store(const std::filesystem::path& data, const common_flags& flags) {
  auto unlocked = unlock_data(data, flags);
  if (!unlocked)
    return std::unexpected(unlocked.error());
  auto store = storage::environment::open({.directory = data, .read_only = true, .encrypted_by = std::move(unlocked->key)}, storage::all_tables());
  if (store && !storage::await_acknowledged(**store, data))
    std::cerr << "signet: warning: the node has not applied the end of its log, so the newest entries may be missing\n";
  return store;
}

} // namespace signet::cli
