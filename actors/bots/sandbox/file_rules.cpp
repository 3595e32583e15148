#include "actors/bots/sandbox/file_rules.hpp"

#include "actors/bots/sandbox/give_up.hpp"
#include "actors/bots/sandbox/language_runtimes.hpp"
#include "messages/util/descriptor.hpp"

#include <cerrno>
#include <cstdint>
#include <fcntl.h>
#include <filesystem>
#include <linux/landlock.h>
#include <sys/syscall.h>

namespace signet {
namespace {

/// landlock_ruleset_attr as of Landlock 6. An older kernel accepts it if the fields that it does not know are zero.
struct handled_rights {
  std::uint64_t files = 0, network = 0, scopes = 0;
};

descriptor create_ruleset(const handled_rights& handled) {
  return descriptor{static_cast<int>(::syscall(SYS_landlock_create_ruleset, &handled, sizeof handled, 0))};
}

/// The kernel numbers the rights of a field without gaps, and rejects a ruleset with a right that it does not know.
std::uint64_t offered_rights(std::uint64_t handled_rights::*field) {
  std::uint64_t offered = 0;
  for (std::uint64_t right = 1; right != 0; right <<= 1) {
    handled_rights attempt;
    attempt.*field = right;
    if (create_ruleset(attempt))
      offered |= right;
    else if (errno == EINVAL || errno == E2BIG)
      break;
    else
      give_up("Landlock", errno);
  }
  return offered;
}

void allow_path(const descriptor& ruleset, const std::string& path, std::uint64_t access) {
  const descriptor file{::open(path.c_str(), O_PATH | O_CLOEXEC)};
  if (!file)
    return; // this system does not have it
  landlock_path_beneath_attr rule{};
  rule.allowed_access = access;
  rule.parent_fd = file.get();
  if (::syscall(SYS_landlock_add_rule, ruleset.get(), LANDLOCK_RULE_PATH_BENEATH, &rule, 0) != 0)
    give_up(path, errno);
}

/// Runtimes read their own memory use there. A rule is bound to an inode, and procfs makes a new one whenever the
/// kernel has dropped a file from its cache, so the program inherits a descriptor that keeps each file in the cache.
void allow_own_statistics(const descriptor& ruleset) {
  constexpr int first_unreserved_fd = 16; // above those that the launcher assigns
  for (const char* path : {"/proc/self/stat", "/proc/self/statm"}) {
    const descriptor file{::open(path, O_PATH | O_CLOEXEC)};
    if (file && ::fcntl(file.get(), F_DUPFD, first_unreserved_fd) >= 0)
      allow_path(ruleset, path, LANDLOCK_ACCESS_FS_READ_FILE);
  }
}

void allow_paths(const descriptor& ruleset, const file_grants& grants) {
  constexpr std::uint64_t read_file = LANDLOCK_ACCESS_FS_READ_FILE;
  constexpr std::uint64_t read_directory = read_file | LANDLOCK_ACCESS_FS_READ_DIR;
  constexpr std::uint64_t read_and_execute = read_directory | LANDLOCK_ACCESS_FS_EXECUTE;
  for (const char* path : {"/usr", "/lib", "/lib64", "/bin"})
    allow_path(ruleset, path, read_and_execute);
  allow_path(ruleset, "/etc/ssl/certs", read_directory); // /etc/ssl also holds private keys
  for (const char* path : {"/etc/ld.so.cache", "/etc/localtime", "/etc/ssl/openssl.cnf"})
    allow_path(ruleset, path, read_file);
  for (const char* path : name_files)
    allow_path(ruleset, path, read_file);
  for (const auto& path : runtime_data_paths()) {
    std::error_code unreadable;
    allow_path(ruleset, path, std::filesystem::is_directory(path, unreadable) ? read_directory : read_file);
  }
  for (const char* path : {"/dev/urandom", "/dev/random", "/dev/zero"})
    allow_path(ruleset, path, read_file);
  allow_path(ruleset, "/dev/null", read_file | LANDLOCK_ACCESS_FS_WRITE_FILE);
#ifdef __SANITIZE_ADDRESS__ // it reads its options and the bounds of the stack there
  allow_path(ruleset, "/proc", read_directory);
#endif
  allow_path(ruleset, grants.own_directory, read_and_execute);
  allow_path(ruleset, grants.attachments, read_file);
}

} // namespace

bool restrict_files(const file_grants& grants) {
  if (::syscall(SYS_landlock_create_ruleset, nullptr, 0, LANDLOCK_CREATE_RULESET_VERSION) < 1)
    return false;
  const auto ruleset = create_ruleset({.files = offered_rights(&handled_rights::files),
                                       .network = grants.network ? 0 : offered_rights(&handled_rights::network),
                                       .scopes = offered_rights(&handled_rights::scopes)});
  if (!ruleset)
    give_up("Landlock", errno);
  allow_paths(ruleset, grants);
  allow_own_statistics(ruleset);
  if (::syscall(SYS_landlock_restrict_self, ruleset.get(), 0) != 0)
    give_up("Landlock", errno);
  return true;
}

} // namespace signet
