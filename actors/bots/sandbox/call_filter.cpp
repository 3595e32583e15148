#include "actors/bots/sandbox/call_filter.hpp"

#include "actors/bots/sandbox/give_up.hpp"

#include <cerrno>

namespace signet {

void restrict_calls(const call_grants& grants) {
  call_filter allowed{SCMP_ACT_ERRNO(ENOSYS)}, refused{SCMP_ACT_ALLOW};
  add_allowed_calls(allowed, grants);
  add_refused_calls(refused, grants);
  allowed.load();
  refused.load();
}

call_filter::call_filter(std::uint32_t default_action) : context_{::seccomp_init(default_action)} {
  if (context_ == nullptr)
    give_up("seccomp", ENOMEM);
}

call_filter::~call_filter() { ::seccomp_release(context_); }

void call_filter::allow(int call, conditions when) { add(SCMP_ACT_ALLOW, call, when); }

void call_filter::refuse(int call, int error, conditions when) {
  add(SCMP_ACT_ERRNO(static_cast<std::uint16_t>(error)), call, when);
}

void call_filter::add(std::uint32_t action, int call, conditions when) {
  const auto count = static_cast<unsigned>(when.size());
  if (const int rc = ::seccomp_rule_add_array(context_, action, call, count, when.begin()); rc != 0)
    give_up("seccomp", -rc);
}

void call_filter::load() {
  if (const int rc = ::seccomp_load(context_); rc != 0)
    give_up("seccomp", -rc);
}

} // namespace signet
