#pragma once
// The system calls of a bot are restricted by two seccomp filters.
//
//   allowed_calls.cpp   lists what a bot may call. Any other call fails with ENOSYS, so that libraries fall back as
//   they
//                       do on an older kernel.
//   refused_calls.cpp   refuses some arguments of the listed calls, and gives well-known calls a more telling errno.
//
// A call must pass both. If both refuse it, the kernel returns the errno of the filter that was loaded last.

#include <cstdint>
#include <initializer_list>
#include <seccomp.h>

namespace signet {

struct call_grants {
  bool network = false;
  bool has_landlock = false;
  std::uint64_t memory_bytes = 0;
};

/// Restricts the calling thread and the program that it executes.
void restrict_calls(const call_grants& grants);

/// Takes only the network from the calling thread, and from the threads and processes that it starts.
void forbid_network();

/// One seccomp filter. Any failure ends the launcher.
class call_filter {
public:
  using conditions = std::initializer_list<scmp_arg_cmp>;

  explicit call_filter(std::uint32_t default_action);
  ~call_filter();
  call_filter(const call_filter&) = delete;
  call_filter& operator=(const call_filter&) = delete;

  /// A call that this architecture does not have is skipped. All conditions must hold for the rule to apply.
  void allow(int call, conditions when = {});
  void refuse(int call, int error, conditions when = {});
  void load();

private:
  void add(std::uint32_t action, int call, conditions when);

  scmp_filter_ctx context_;
};

/// Compares an argument of 32 bits. The kernel ignores the upper half of its register, which a program may set freely.
constexpr scmp_arg_cmp argument_is(unsigned index, scmp_datum_t value, scmp_datum_t mask = 0xffffffff) {
  return {index, SCMP_CMP_MASKED_EQ, mask, value};
}
constexpr scmp_arg_cmp argument_is_not(unsigned index, scmp_datum_t value) { return {index, SCMP_CMP_NE, value, 0}; }

void add_allowed_calls(call_filter& filter, const call_grants& grants);
void add_refused_calls(call_filter& filter, const call_grants& grants);

} // namespace signet
