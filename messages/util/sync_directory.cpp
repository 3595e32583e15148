#include "messages/util/sync_directory.hpp"

#include "messages/util/descriptor.hpp"

#include <cerrno>
#include <fcntl.h>

namespace signet {

status sync_directory(const std::filesystem::path& directory) {
  const descriptor fd{::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
  if (fd && (::fsync(fd.get()) == 0 || errno == EINVAL))  // some network file systems sync no directory
    return {};
  return fail_with_errno("cannot sync " + directory.string(), errno);
}

} // namespace signet
