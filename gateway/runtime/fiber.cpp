#include "gateway/runtime/fiber.hpp"

#include <sys/mman.h>
#include <system_error>
#include <utility>

namespace signet::gateway {
namespace {

/// Only the pages that are used take memory.
constexpr std::size_t fiber_stack_bytes = 1 << 20, fiber_guard_bytes = 64 << 10;

thread_local fiber* resumed_fiber = nullptr;

} // namespace

// The sanitizers must be told of each switch. These functions are null in a program without them.
[[gnu::weak]] void asan_start_switch(void**, const void*, std::size_t) __asm__("__sanitizer_start_switch_fiber");
[[gnu::weak]] void asan_finish_switch(void*, const void**, std::size_t*) __asm__("__sanitizer_finish_switch_fiber");
[[gnu::weak]] void asan_unpoison(const void*, std::size_t) __asm__("__asan_unpoison_memory_region");
[[gnu::weak]] void* tsan_current_fiber() __asm__("__tsan_get_current_fiber");
[[gnu::weak]] void* tsan_create_fiber(unsigned) __asm__("__tsan_create_fiber");
[[gnu::weak]] void tsan_destroy_fiber(void*) __asm__("__tsan_destroy_fiber");
[[gnu::weak]] void tsan_switch(void*, unsigned) __asm__("__tsan_switch_to_fiber");

fiber::fiber()
    : stack_{::mmap(nullptr, fiber_stack_bytes, PROT_READ | PROT_WRITE,
                    MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK | MAP_NORESERVE, -1, 0)} {
  if (stack_ == MAP_FAILED || ::mprotect(stack_, fiber_guard_bytes, PROT_NONE) != 0) {
    const int problem = errno;
    if (stack_ != MAP_FAILED)
      ::munmap(stack_, fiber_stack_bytes);
    throw std::system_error{problem, std::generic_category(), "cannot map a stack"};
  }
  ::getcontext(&own_);
  own_.uc_stack.ss_sp = stack_;
  own_.uc_stack.ss_size = fiber_stack_bytes;
  ::makecontext(&own_, &run_jobs, 0);
  if (tsan_create_fiber != nullptr)
    sanitizer_ = {tsan_create_fiber(0), tsan_current_fiber()};
}

fiber::~fiber() {
  if (tsan_destroy_fiber != nullptr)
    tsan_destroy_fiber(sanitizer_.own);
  if (asan_unpoison != nullptr)
    asan_unpoison(stack_, fiber_stack_bytes);
  ::munmap(stack_, fiber_stack_bytes);
}

void fiber::run_jobs() {
  auto& self = *resumed_fiber;
  if (asan_finish_switch != nullptr)
    asan_finish_switch(nullptr, &self.sanitizer_.caller_stack, &self.sanitizer_.caller_stack_bytes);
  for (;;) {
    std::exchange(self.job_, nullptr)();
    self.suspend();
  }
}

void fiber::resume() {
  resumed_fiber = this;
  void* frames = nullptr;
  if (asan_start_switch != nullptr)
    asan_start_switch(&frames, stack_, fiber_stack_bytes);
  if (tsan_switch != nullptr)
    tsan_switch(sanitizer_.own, 0);
  ::swapcontext(&caller_, &own_);
  if (asan_finish_switch != nullptr)
    asan_finish_switch(frames, nullptr, nullptr);
}

void fiber::suspend() {
  void* frames = nullptr;
  if (asan_start_switch != nullptr)
    asan_start_switch(&frames, sanitizer_.caller_stack, sanitizer_.caller_stack_bytes);
  if (tsan_switch != nullptr)
    tsan_switch(sanitizer_.caller, 0);
  ::swapcontext(&own_, &caller_);
  if (asan_finish_switch != nullptr)
    asan_finish_switch(frames, nullptr, nullptr);
}

} // namespace signet::gateway
