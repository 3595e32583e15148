#include "messages/envelope/secret_file.hpp"

#include "messages/util/bounded_input.hpp"
#include "messages/util/descriptor.hpp"
#include "messages/util/hooks.hpp"

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <fcntl.h>
#include <string>
#include <sys/stat.h>
#include <unistd.h>

namespace signet {
namespace {

std::unexpected<error> io_failure(const std::filesystem::path& file, std::string_view what, int code) {
  return fail_with_errno(file.string().append(": ").append(what), code);
}

bool write_all(int fd, bytes_view content) {
  while (!content.empty()) {
    const auto done = ::write(fd, content.data(), content.size());
    if (done < 0 && errno == EINTR)
      continue;
    if (done <= 0)
      return false;
    content = content.subspan(static_cast<std::size_t>(done));
  }
  return true;
}

/// rename() that never overwrites. 0, or errno.
int rename_to_new(const char* from, const char* to) {
  if (::renameat2(AT_FDCWD, from, AT_FDCWD, to, RENAME_NOREPLACE) == 0)
    return 0;
  if (errno != EINVAL && errno != ENOSYS)
    return errno;
  // Some filesystems cannot: a hard link refuses to overwrite just as well.
  if (::link(from, to) != 0)
    return errno;
  ::unlink(from);
  return 0;
}

} // namespace

result<secret_bytes> read_secret_file(const std::filesystem::path& file, std::size_t bytes_max) {
  const descriptor in{::open(file.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK)};
  if (!in) {
    const int code = errno;
    if (code == ENOENT)
      return fail(ec::not_found, file.string());
    if (code == ELOOP)
      return fail(ec::configuration, file.string() + " is a symbolic link; specify the key file itself");
    return io_failure(file, "open", code);
  }
  struct stat about {};
  if (::fstat(in.get(), &about) != 0)
    return io_failure(file, "stat", errno);
  if (!S_ISREG(about.st_mode))
    return fail(ec::configuration, file.string() + " is not a regular file");
  if ((about.st_mode & 077) != 0)
    return fail(ec::configuration, "others may read the key file; run: chmod 600 " + file.string());
  if (about.st_uid != ::geteuid())
    return fail(ec::configuration, file.string() + " belongs to another user; use chown to give it to the user who runs this program");
  // Locked memory is expensive, so it is sized for the file. Some virtual file systems report a size of 0.
  const auto size_max = about.st_size > 0 ? std::min(bytes_max, static_cast<std::size_t>(about.st_size) + 1'024) : bytes_max;
  secret_bytes content{size_max + 1};
  const auto size = read_into(in.get(), file.string(), content.span());
  if (!size)
    return std::unexpected(size.error());
  if (*size > size_max)
    return fail(ec::malformed, file.string() + " is too long for a key file; the limit is " + std::to_string(bytes_max) + " bytes");
  return secret_bytes::copy_of(content.view().first(*size));
}

status write_secret_file(const std::filesystem::path& file, bytes_view content, standing_file other) {
  struct stat about {};
  if (other == standing_file::stays && ::lstat(file.c_str(), &about) == 0)
    return fail(ec::already_exists, file.string());
  const auto folder = file.has_parent_path() ? file.parent_path() : std::filesystem::path{"."};
  std::string temporary = (folder / ".signet-seed-XXXXXX").string();
  descriptor out{::mkostemp(temporary.data(), O_CLOEXEC)};  // mode 0600, whatever the umask leaves of it
  if (!out)
    return io_failure(folder, "create a file in it", errno);
  const bool written = ::fchmod(out.get(), 0600) == 0 && write_all(out.get(), content) && ::fsync(out.get()) == 0;
  const int write_code = errno;
  if (!written || out.close() != 0) {
    ::unlink(temporary.c_str());
    return io_failure(file, "write", write_code);
  }
  // A crash before the rename leaves a temporary file that nobody reads; after it, the whole content.
  const int code = other == standing_file::stays                        ? rename_to_new(temporary.c_str(), file.c_str())
                   : ::rename(temporary.c_str(), file.c_str()) == 0 ? 0
                                                                      : errno;
  if (code != 0) {
    ::unlink(temporary.c_str());
    if (code == EEXIST)
      return fail(ec::already_exists, file.string());
    return io_failure(file, "rename", code);
  }
  if (SIGNET_BUG("RENAME_NOSYNCDIR"))
    return {};
  const descriptor directory{::open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
  if (!directory || ::fsync(directory.get()) != 0)
    return io_failure(folder, "fsync", errno);
  return {};
}

} // namespace signet
