#pragma once
// The file into which a download is written until it is complete. It is synced on another thread while the next
// chunks arrive. The unsynced part is bounded, so a download that resumes after a power cut knows what it can keep.

#include "messages/util/file_io.hpp"

#include <filesystem>
#include <future>

namespace signet::client_core {

class partial_download {
public:
  /// Creates or locks the file, and keeps what can be trusted of an earlier attempt.
  static result<partial_download> open(const std::filesystem::path& path, std::uint32_t chunk_size_bytes);

  std::uint64_t size_bytes() const { return size_bytes_; }
  /// `at` is at most size_bytes(), and `content` is at most a few megabytes.
  status write(std::uint64_t at, bytes_view content);
  /// All that was written is durable when it returns.
  status sync();

private:
  partial_download(descriptor file, std::uint64_t size_bytes, std::uint64_t unsynced_bytes_max);
  void begin_sync();
  /// After a failure the unsynced part is discarded: the page cache may no longer show what the disk holds.
  status finish_sync();

  descriptor file_;
  std::uint64_t size_bytes_, unsynced_bytes_max_, synced_bytes_ = 0;
  std::future<result<std::uint64_t>> syncing_; // yields the next synced_bytes_; ends before the file is closed
};

} // namespace signet::client_core
