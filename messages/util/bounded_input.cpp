#include "messages/util/bounded_input.hpp"

#include "messages/util/descriptor.hpp"

#include <algorithm>
#include <cerrno>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

namespace signet {
namespace {

std::unexpected<error> input_exceeds(const std::string& name, std::size_t bytes_max) {
  return fail(ec::too_large, name + " may have at most " + std::to_string(bytes_max) + " bytes");
}

} // namespace

result<std::size_t> read_into(int from, const std::string& name, std::span<std::uint8_t> into) {
  std::size_t size = 0;
  while (size < into.size()) {
    const auto more = TEMP_FAILURE_RETRY(::read(from, &into[size], into.size() - size));
    if (const int why = errno; more < 0)
      return fail_with_errno("cannot read " + name, why);
    if (more == 0)
      break;
    size += static_cast<std::size_t>(more);
  }
  return size;
}

result<bytes> read_to_end(int from, const std::string& name, std::size_t bytes_max) {
  constexpr std::size_t growth_bytes_min = 4'096;
  struct stat about {};
  const auto expected =
      ::fstat(from, &about) == 0 && S_ISREG(about.st_mode) ? static_cast<std::size_t>(about.st_size) : 0;
  if (expected > bytes_max)
    return input_exceeds(name, bytes_max);
  // The additional byte shows whether the input goes on.
  bytes out(expected + 1);
  for (std::size_t size = 0;; out.resize(std::min(2 * size + growth_bytes_min, bytes_max + 1))) {
    const auto more = read_into(from, name, std::span{out}.subspan(size));
    if (!more)
      return std::unexpected(more.error());
    size += *more;
    if (size > bytes_max)
      return input_exceeds(name, bytes_max);
    if (size < out.size()) {
      out.resize(size);
      return out;
    }
  }
}

result<bytes> read_file(const std::filesystem::path& file, std::size_t bytes_max) {
  if (std::error_code ignored; std::filesystem::is_directory(file, ignored))
    return fail(ec::configuration, file.string() + " is a directory; name a file");
  const descriptor in{::open(file.c_str(), O_RDONLY | O_CLOEXEC)};
  if (const int why = errno; !in)
    return why == ENOENT || why == ENOTDIR ? fail(ec::not_found, file.string()) : fail_with_errno(file.string(), why);
  return read_to_end(in.get(), file.string(), bytes_max);
}

status check_pem_file_size(const std::filesystem::path& file) {
  constexpr off_t bytes_max = 16 << 20;
  struct stat about {};
  if (::stat(file.c_str(), &about) != 0 ||
      (about.st_size <= bytes_max && !S_ISCHR(about.st_mode) && !S_ISBLK(about.st_mode)))
    return {};
  return fail(ec::configuration, file.string() + " is a device or is larger than 16 MiB; name a PEM file");
}

} // namespace signet
