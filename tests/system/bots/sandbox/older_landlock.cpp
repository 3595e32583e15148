// Preloaded into a node, this makes the kernel appear to have the Landlock version that OLDER_LANDLOCK names. It
// rejects rulesets with newer rights as such a kernel does, and the real kernel then enforces only the older ones.
#include <array>
#include <cerrno>
#include <cstdarg>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <dlfcn.h>
#include <linux/landlock.h>
#include <sys/syscall.h>

namespace {

/// The rights for files and for the network, and the scopes.
using rights = std::array<std::uint64_t, 3>;

int count_file_rights(long version) { return 13 + (version >= 2) + (version >= 3) + (version >= 5) + (version >= 9); }

/// 0 if a kernel with this version accepts the ruleset.
int error_for(const rights& handled, long version) {
  const int network_rights = version >= 10 ? 4 : version >= 4 ? 2 : 0, scopes = version >= 6 ? 2 : 0;
  if ((network_rights == 0 && handled[1] != 0) || (scopes == 0 && handled[2] != 0))
    return E2BIG;
  const bool has_unknown =
      handled[0] >> count_file_rights(version) != 0 || handled[1] >> network_rights != 0 || handled[2] >> scopes != 0;
  return has_unknown ? EINVAL : 0;
}

} // namespace

extern "C" __attribute__((no_sanitize("address"))) long syscall(long number, ...) noexcept {
  std::array<long, 6> given{};
  va_list list;
  va_start(list, number);
  for (auto& argument : given)
    argument = va_arg(list, long);
  va_end(list);
  if (number == SYS_landlock_create_ruleset) {
    const long version = std::atol(std::getenv("OLDER_LANDLOCK"));
    if (static_cast<std::uint32_t>(given[2]) == LANDLOCK_CREATE_RULESET_VERSION)
      return version;
    rights handled{};
    const auto size = static_cast<std::size_t>(given[1]);
    std::memcpy(handled.data(), reinterpret_cast<const void*>(given[0]), size < sizeof handled ? size : sizeof handled);
    if (const int error = error_for(handled, version); error != 0) {
      errno = error;
      return -1;
    }
  }
  static const auto real = reinterpret_cast<long (*)(long, ...)>(::dlsym(RTLD_NEXT, "syscall"));
  return real(number, given[0], given[1], given[2], given[3], given[4], given[5]);
}
