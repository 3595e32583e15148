#include "storage/metadata/running_writer.hpp"

#include "messages/util/descriptor.hpp"
#include "storage/log/event_log.hpp"
#include "storage/views/read.hpp"

#include <fcntl.h>
#include <sys/file.h>

namespace signet::storage {

bool is_node_running(const std::filesystem::path& data) {
  const descriptor lock{::open((data / "writer.lock").c_str(), O_RDONLY | O_CLOEXEC)};
  return lock && ::flock(lock.get(), LOCK_SH | LOCK_NB) != 0;
}

bool await_applied(const environment& store, const std::filesystem::path& data, log_index index,
                   std::chrono::milliseconds timeout) {
  const auto until = std::chrono::steady_clock::now() + timeout;
  while (read_applied(store.read()).index < index && is_node_running(data)) {
    if (std::chrono::steady_clock::now() >= until)
      return false;
    std::this_thread::sleep_for(std::chrono::milliseconds{2});
  }
  return true;
}

bool await_acknowledged(const environment& store, const std::filesystem::path& data) {
  try {
    const auto last = event_log::find_head(store.read()).index;
    return await_applied(store, data, last, std::chrono::seconds{2});
  } catch (const storage_failure&) {
    return true; // the caller reports damage where it meets it
  }
}

} // namespace signet::storage
