#include "storage/lmdb/store_files.hpp"

#include "messages/failpoints.hpp"
#include "messages/sync_directory.hpp"

#include <cstdlib>
#include <fcntl.h>

namespace signet::storage {
namespace {

/// Another kind of lock than the writer's flock on the same file. Not open: it was not got.
descriptor lock_names(const std::filesystem::path& directory, bool alone) {
  descriptor file{::open((directory / "writer.lock").c_str(), (alone ? O_RDWR : O_RDONLY) | O_CLOEXEC)};
  struct flock all {};
  all.l_type = alone ? F_WRLCK : F_RDLCK;
  return file && ::fcntl(file.get(), alone ? F_OFD_SETLK : F_OFD_SETLKW, &all) == 0 ? std::move(file) : descriptor{};
}

} // namespace

std::uint64_t ample_map_bytes(const std::filesystem::path& directory) {
  std::error_code absent;
  const auto size = std::filesystem::file_size(directory / "data.mdb", absent);
  const auto for_file = absent ? 0 : (2 * size) >> 20 << 20;
#ifdef SIGNET_TEST_HOOKS
  if (const char* told = std::getenv("SIGNET_MAP_BYTES"))
    return for_file + std::strtoull(told, nullptr, 10);
#endif
  return for_file + (64ULL << 30);
}

descriptor keep_files(const std::filesystem::path& directory) { return lock_names(directory, false); }

status swap_files(const std::filesystem::path& from, const std::filesystem::path& directory) {
  const auto alone = lock_names(directory, true);
  if (!alone)
    return fail(ec::locked);
  std::error_code failed;
  std::filesystem::remove(directory / "lock.mdb", failed);  // it counts the old file's transactions; readers that are left keep theirs
  for (const char* name : {"data.mdb", "lock.mdb"}) {
    SIGNET_FAILPOINT("swap_before_rename");
    std::filesystem::rename(from / name, directory / name, failed);
    if (failed)
      return fail(ec::io, "rename " + (from / name).string() + ": " + failed.message());
  }
  SIGNET_FAILPOINT("swap_renamed");
  return sync_directory(directory).and_then([&] { return sync_directory(from); });
}

} // namespace signet::storage
