#include "storage/lmdb/store_files.hpp"

#include "messages/util/failpoints.hpp"
#include "messages/util/file_io.hpp"
#include "messages/util/sync_directory.hpp"

#include <cstdlib>
#include <fcntl.h>
#include <sys/stat.h>

namespace signet::storage {
namespace {

/// Another kind of lock than the writer's flock on the same file. Not open: it was not got.
descriptor lock_names(const std::filesystem::path& directory, bool alone) {
  descriptor file{::open((directory / "writer.lock").c_str(), (alone ? O_RDWR : O_RDONLY) | O_CLOEXEC)};
  struct flock all {};
  all.l_type = alone ? F_WRLCK : F_RDLCK;
  return file && ::fcntl(file.get(), alone ? F_OFD_SETLK : F_OFD_SETLKW, &all) == 0 ? std::move(file) : descriptor{};
}

constexpr std::string_view replaced_suffix = ".replaced-";

std::optional<std::filesystem::path> find_replaced(const std::filesystem::path& directory) {
  const auto file = data_file_of(directory);
  std::error_code failed;
  for (std::filesystem::directory_iterator each{file.parent_path(), failed}, end; each != end; each.increment(failed))
    if (each->path().filename().string().starts_with(file.filename().string().append(replaced_suffix)))
      return each->path();
  return std::nullopt;
}

/// Gives the file a second name. A file system without hard links keeps nothing.
void keep_for_shredding(const std::filesystem::path& file) {
  for (int number = 1;
       ::link(file.c_str(), (file.string().append(replaced_suffix) + std::to_string(number)).c_str()) != 0 &&
       errno == EEXIST;)
    ++number;
}

bool lock_whole(int file, short type) {
  struct flock all {};
  all.l_type = type;
  return ::fcntl(file, F_OFD_SETLK, &all) == 0;
}

} // namespace

std::filesystem::path data_file_of(const std::filesystem::path& directory) {
  constexpr int links_max = 8;
  auto out = directory / "data.mdb";
  std::error_code failed;
  for (int i = 0; i < links_max && std::filesystem::is_symlink(out, failed); ++i)
    out = out.parent_path() / std::filesystem::read_symlink(out, failed);
  return out;
}

std::filesystem::path tail_file_of(const std::filesystem::path& directory) {
  auto file = data_file_of(directory);
  return file == directory / "data.mdb" ? directory / "tail" : file.concat(".tail");
}

status make_store_directory(const std::filesystem::path& second, const std::filesystem::path& directory) {
  if (::mkdir(second.c_str(), 0700) != 0 && errno != EEXIST)
    return io_failure("create " + second.string());
  if (const auto file = data_file_of(directory); file != directory / "data.mdb") {
    const auto target = std::filesystem::absolute(file).string() + "." + second.filename().string();
    if (::symlink(target.c_str(), (second / "data.mdb").c_str()) != 0 && errno != EEXIST)
      return io_failure("link " + target);
  }
  return sync_directory(directory);
}

void remove_store_directory(const std::filesystem::path& second) {
  std::error_code ignored;
  std::filesystem::remove(data_file_of(second), ignored);
  std::filesystem::remove(tail_file_of(second), ignored);
  std::filesystem::remove_all(second, ignored);
}

void hold_data_file(int file) {
  ::fcntl(file, F_SETFD, FD_CLOEXEC);
  lock_whole(file, F_RDLCK);
}

bool has_replaced_file(const std::filesystem::path& directory) { return find_replaced(directory).has_value(); }

shredding shred_replaced(const std::filesystem::path& directory) {
  constexpr off_t slice_bytes = 16 << 20;
  const auto path = find_replaced(directory);
  if (!path)
    return shredding::done;
  const auto unswapped = keep_files(directory);
  const descriptor file{::open(path->c_str(), O_RDWR | O_CLOEXEC | O_NOFOLLOW)};
  struct stat about {};
  if (!file || ::fstat(file.get(), &about) != 0)
    return shredding::waits;
  // With another name it is still the store, because the swap was interrupted, or it is somebody's copy.
  if (about.st_nlink > 1 || about.st_size == 0)
    return ::unlink(path->c_str()) == 0 ? shredding::goes_on : shredding::waits;
  if (!lock_whole(file.get(), F_WRLCK) || !sync_directory(path->parent_path()))
    return shredding::waits;
  const auto from = std::max<off_t>(0, about.st_size - slice_bytes);
  const bool is_hole = ::lseek(file.get(), from, SEEK_DATA) < 0 && errno == ENXIO;
  const auto zeroed = is_hole ? status{}
                              : write_exactly(file, static_cast<std::uint64_t>(from),
                                              bytes(static_cast<std::size_t>(about.st_size - from)));
  // A full file system that copies on write cannot overwrite; then the space is what matters.
  if (zeroed ? ::fdatasync(file.get()) != 0 : zeroed.error().code != ec::disk_full)
    return shredding::waits;
  return ::ftruncate(file.get(), from) == 0 ? shredding::goes_on : shredding::waits;
}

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
  std::filesystem::remove(directory / "lock.mdb",
                          failed); // it counts the old file's transactions; readers that are left keep theirs
  const auto file = data_file_of(directory);
  keep_for_shredding(file);
  for (const auto& [source, target] :
       {std::pair{data_file_of(from), file}, std::pair{from / "lock.mdb", directory / "lock.mdb"}}) {
    SIGNET_FAILPOINT("swap_before_rename");
    std::filesystem::rename(source, target, failed);
    if (failed)
      return fail(ec::io, "rename " + source.string() + ": " + failed.message());
  }
  SIGNET_FAILPOINT("swap_renamed");
  if (auto synced = file.parent_path() == directory ? status{} : sync_directory(file.parent_path()); !synced)
    return synced;
  return sync_directory(directory).and_then([&] { return sync_directory(from); });
}

} // namespace signet::storage
