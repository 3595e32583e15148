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

void await_acknowledged(const environment& store, const std::filesystem::path& data) {
  using namespace std::chrono_literals;
  const auto until = std::chrono::steady_clock::now() + 2s;
  try {
    const auto last = event_log::find_head(store.read()).index;
    while (read_applied(store.read()).index < last && is_node_running(data) && std::chrono::steady_clock::now() < until)
      std::this_thread::sleep_for(2ms);
  } catch (const storage_failure&) {
    return; // the caller reports damage where it meets it
  }
}

} // namespace signet::storage
