#include "actors/bots/sandbox/unpacked_program.hpp"

#include "actors/bots/sandbox/bot_user.hpp"
#include "messages/util/file_io.hpp"

#include <algorithm>
#include <cstdlib>
#include <fcntl.h>
#include <linux/magic.h>
#include <optional>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/vfs.h>

namespace signet {
namespace {

constexpr std::string_view unpacked_prefix = "signet-bot-", unpacked_suffix = "XXXXXX";

/// None if somebody else holds the lock, or if the directory belongs to another user or has been removed.
descriptor lock_own_directory(const std::filesystem::path& path) {
  descriptor directory{::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)};
  struct stat about {};
  const bool locked = directory && ::flock(directory.get(), LOCK_EX | LOCK_NB) == 0 &&
                      ::fstat(directory.get(), &about) == 0 && about.st_uid == ::geteuid() && about.st_nlink > 0;
  return locked ? std::move(directory) : descriptor{};
}

/// The sticky bit that marks a copy keeps this from removing a directory that merely has a similar name.
void remove_abandoned_copies(const std::filesystem::path& place) {
  std::error_code failed, ignored;
  for (std::filesystem::directory_iterator each{place, failed}, end; !failed && each != end; each.increment(failed)) {
    const auto name = each->path().filename().string();
    if (!name.starts_with(unpacked_prefix) || name.size() != unpacked_prefix.size() + unpacked_suffix.size())
      continue;
    if (struct stat about{}; ::lstat(each->path().c_str(), &about) != 0 || (about.st_mode & S_ISVTX) == 0)
      continue;
    if (const auto locked = lock_own_directory(each->path()))
      std::filesystem::remove_all(each->path(), ignored);
  }
}

/// Under root, a bot has a user of its own, who must be able to enter every directory on the way.
bool can_bots_reach(const std::filesystem::path& place) {
  if (::geteuid() != 0)
    return true;
  std::filesystem::path above;
  return std::ranges::all_of(place, [&](const auto& part) {
    struct stat about {};
    return ::stat((above /= part).c_str(), &about) == 0 && (about.st_mode & S_IXOTH) != 0;
  });
}

/// Prefers a file system that allows execution, which native code needs, and then one in memory.
std::optional<std::filesystem::path> choose_unpacking_place(const archive_entries& entries, bool memory_only) {
  constexpr std::uint64_t block_bytes = 4'096;
  std::uint64_t needed_bytes = 0;
  for (const auto& [path, entry] : entries)
    needed_bytes += entry.content.size() + block_bytes;
  std::optional<std::filesystem::path> best;
  std::pair<bool, bool> best_rank;
  const char* configured = std::getenv("TMPDIR");
  for (const char* candidate : {configured != nullptr ? configured : "", "/dev/shm", "/tmp"}) {
    std::error_code missing;
    const auto place = std::filesystem::canonical(candidate, missing);
    if (missing || ::access(place.c_str(), W_OK | X_OK) != 0 || !can_bots_reach(place))
      continue;
    remove_abandoned_copies(place);
    struct statfs about {};
    if (::statfs(place.c_str(), &about) != 0 || about.f_bavail * about.f_bsize < needed_bytes)
      continue;
    const bool in_memory = about.f_type == TMPFS_MAGIC;
    const std::pair rank{(about.f_flags & ST_NOEXEC) == 0, in_memory};
    if ((in_memory || !memory_only) && (!best || rank > best_rank)) {
      best = place;
      best_rank = rank;
    }
  }
  return best;
}

/// Modes are set explicitly, because the umask of a node would close the files to the bot's user.
status create_archive_entry(const descriptor& root, const std::string& path, const archive_entry& entry) {
  using type = archive_entry::type;
  const auto failure = [&] { return io_failure("unpacking " + path); };
  if (entry.kind == type::directory) {
    if (::mkdirat(root.get(), path.c_str(), 0700) != 0 || ::fchmodat(root.get(), path.c_str(), 0755, 0) != 0)
      return failure();
    return {};
  }
  if (entry.kind == type::link) {
    std::string to_root;
    for (auto depth = std::ranges::count(path, '/'); depth > 0; --depth)
      to_root += "../";
    if (::symlinkat((to_root + entry.content).c_str(), root.get(), path.c_str()) != 0)
      return failure();
    return {};
  }
  const descriptor file{::openat(root.get(), path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600)};
  if (!file || ::fchmod(file.get(), entry.kind == type::executable ? 0555 : 0444) != 0)
    return failure();
  return write_exactly(file, 0, as_bytes(entry.content));
}

result<archive_entries> read_held_archive(const descriptor& program) {
  struct stat about {};
  if (::fstat(program.get(), &about) != 0)
    return io_failure("reading the program");
  return read_exactly(program, 0, static_cast<std::size_t>(about.st_size)).and_then(read_program_archive);
}

} // namespace

result<std::unique_ptr<unpacked_program>> unpacked_program::unpack(const std::string& bot, const descriptor& program,
                                                                   bool memory_only) {
  if (const auto head = read_exactly(program, 0, program_archive_magic.size()); !head || !is_program_archive(*head))
    return std::unique_ptr<unpacked_program>{};
  const auto entries = read_held_archive(program);
  if (!entries)
    return std::unexpected(entries.error());
  const auto place = choose_unpacking_place(*entries, memory_only);
  if (!place && memory_only)
    return fail(ec::disk_full, "the store is encrypted, and no tmpfs has free space for the bot's directory; enlarge "
                               "/dev/shm, or set TMPDIR to a tmpfs");
  if (!place)
    return fail(ec::disk_full, "none of TMPDIR, /dev/shm and /tmp has free space for the bot's directory");

  const bool own_user = ::geteuid() == 0;
  const auto user = own_user ? sandbox_user(bot) : ::geteuid();
  if (!user)
    return std::unexpected(user.error());

  auto path = (*place / unpacked_prefix).string().append(unpacked_suffix);
  if (::mkdtemp(path.data()) == nullptr)
    return io_failure("creating " + path);
  auto copy = std::make_unique<unpacked_program>(path, lock_own_directory(path));
  const auto& root = copy->directory();
  if (!root || (own_user && ::fchown(root.get(), 0, *user) != 0) ||
      ::fchmod(root.get(), S_ISVTX | (own_user ? 0750 : 0700)) != 0)
    return io_failure("preparing " + path);
  for (const auto& [name, entry] : *entries)
    if (auto created = create_archive_entry(root, name, entry); !created)
      return std::unexpected(created.error());
  return copy;
}

unpacked_program::unpacked_program(std::filesystem::path path, descriptor locked)
    : path_{std::move(path)}, directory_{std::move(locked)} {}

unpacked_program::~unpacked_program() {
  std::error_code ignored;
  std::filesystem::remove_all(path_, ignored);
}

} // namespace signet
