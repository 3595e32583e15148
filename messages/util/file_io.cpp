#include "messages/util/file_io.hpp"

#include <system_error>
#include <unistd.h>

namespace signet {

std::unexpected<error> io_failure(const std::string& doing) {
  const int why = errno;
  return fail(why == ENOSPC || why == EDQUOT ? ec::disk_full : ec::io,
              doing + ": " + std::generic_category().message(why));
}

result<bytes> read_exactly(const descriptor& from, std::uint64_t at, std::size_t size) {
  bytes out(size);
  for (std::size_t done = 0; done < size;) {
    const auto more = TEMP_FAILURE_RETRY(::pread(from.get(), &out[done], size - done, static_cast<off_t>(at + done)));
    if (more <= 0)
      return more == 0 ? fail(ec::corrupt, "the file was truncated while it was read") : io_failure("reading a file");
    done += static_cast<std::size_t>(more);
  }
  return out;
}

status write_exactly(const descriptor& to, std::uint64_t at, bytes_view content) {
  for (std::size_t done = 0; done < content.size();) {
    const auto more =
        TEMP_FAILURE_RETRY(::pwrite(to.get(), &content[done], content.size() - done, static_cast<off_t>(at + done)));
    if (more < 0)
      return io_failure("writing a file");
    done += static_cast<std::size_t>(more);
  }
  return {};
}

} // namespace signet
