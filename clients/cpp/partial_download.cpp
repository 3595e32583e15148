#include "clients/cpp/partial_download.hpp"

#include "messages/envelope/file_tree.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

namespace signet::client_core {
namespace {

/// What is read again of a download: a power cut may have left holes in what was not synced.
constexpr std::uint32_t unsynced_chunks_max = 2 * page_chunks;

/// All of a download that was written since the machine started; else what was surely synced.
off_t trusted_bytes(const descriptor& part, off_t unsynced) {
  struct stat about {};
  timespec up{};
  if (::fstat(part.get(), &about) != 0 || ::clock_gettime(CLOCK_BOOTTIME, &up) != 0)
    return 0;
  return about.st_mtime > std::time(nullptr) - up.tv_sec ? about.st_size : std::max<off_t>(0, about.st_size - unsynced);
}

} // namespace

partial_download::partial_download(descriptor file, std::uint64_t size_bytes, std::uint64_t unsynced_bytes_max)
    : file_{std::move(file)}, size_bytes_{size_bytes}, unsynced_bytes_max_{unsynced_bytes_max} {}

result<partial_download> partial_download::open(const std::filesystem::path& path, std::uint32_t chunk_size_bytes) {
  descriptor file{::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600)};
  if (!file || ::flock(file.get(), LOCK_EX | LOCK_NB) != 0)
    return io_failure(path.string());
  const auto unsynced = off_t{unsynced_chunks_max} * chunk_size_bytes, kept = trusted_bytes(file, unsynced);
  if (::ftruncate(file.get(), kept) != 0)
    return io_failure(path.string());
  return partial_download{std::move(file), static_cast<std::uint64_t>(kept), static_cast<std::uint64_t>(unsynced)};
}

void partial_download::begin_sync() {
  syncing_ = std::async(std::launch::async, [file = file_.get(), size = size_bytes_]() -> result<std::uint64_t> {
    if (::fdatasync(file) != 0)
      return io_failure("saving a file");
    return size;
  });
}

status partial_download::finish_sync() {
  const auto synced = syncing_.get();
  if (synced) {
    synced_bytes_ = *synced;
    return {};
  }
  size_bytes_ = synced_bytes_;
  if (::ftruncate(file_.get(), static_cast<off_t>(size_bytes_)) != 0)
    return io_failure("saving a file");
  return std::unexpected(synced.error());
}

status partial_download::write(std::uint64_t at, bytes_view content) {
  const auto end = at + content.size();
  while (end > synced_bytes_ + unsynced_bytes_max_ && synced_bytes_ < size_bytes_) {
    if (!syncing_.valid())
      begin_sync();
    if (auto synced = finish_sync(); !synced)
      return synced;
  }
  if (auto written = write_exactly(file_, at, content); !written)
    return written;
  size_bytes_ = std::max(size_bytes_, end);
  if (syncing_.valid() && syncing_.wait_for(std::chrono::seconds{0}) == std::future_status::ready)
    return finish_sync();
  if (!syncing_.valid() && size_bytes_ >= synced_bytes_ + unsynced_bytes_max_ / 2)
    begin_sync();
  return {};
}

status partial_download::sync() {
  return (syncing_.valid() ? finish_sync() : status{}).and_then([&] {
    begin_sync();
    return finish_sync();
  });
}

} // namespace signet::client_core
