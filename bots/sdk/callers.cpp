#include "callers.hpp"

#include <link.h>
#include <unwind.h>

#include <array>
#include <cerrno>
#include <cstdio>

namespace signet::bots {
namespace {

/// The executable or the module that holds the bot.
struct own_code {
  std::uintptr_t base = 0, begin = 0, end = 0;
  const char* file = "";
};

int match_own_code(dl_phdr_info* object, std::size_t /*size*/, void* found) {
  const auto here = reinterpret_cast<std::uintptr_t>(&find_callers);
  for (const auto& segment : std::span{object->dlpi_phdr, object->dlpi_phnum}) {
    const auto begin = object->dlpi_addr + segment.p_vaddr;
    if (segment.p_type == PT_LOAD && begin <= here && here < begin + segment.p_memsz) {
      *static_cast<own_code*>(found) = {object->dlpi_addr, begin, begin + segment.p_memsz, object->dlpi_name};
      return 1;
    }
  }
  return 0;
}

own_code find_own_code() {
  own_code found;
  dl_iterate_phdr(match_own_code, &found);
  return found;
}

struct stack_walk {
  own_code code;
  std::uintptr_t from;
  std::span<std::uintptr_t> rest;
  bool has_begun = false;
};

_Unwind_Reason_Code visit_frame(_Unwind_Context* frame, void* raw) {
  auto& walk = *static_cast<stack_walk*>(raw);
  const auto at = _Unwind_GetIP(frame);
  walk.has_begun = walk.has_begun || at == walk.from;
  if (walk.has_begun && walk.code.begin <= at && at < walk.code.end) {
    walk.rest.front() = at - 1 - walk.code.base;
    walk.rest = walk.rest.subspan(1);
  }
  return walk.rest.empty() ? _URC_END_OF_STACK : _URC_NO_REASON;
}

} // namespace

void find_callers(const void* from, std::span<std::uintptr_t> into) {
  stack_walk walk{find_own_code(), reinterpret_cast<std::uintptr_t>(from), into};
  _Unwind_Backtrace(visit_frame, &walk);
}

std::string command_for_lines(std::span<const std::uintptr_t> callers) {
  const std::string module = find_own_code().file;
  auto out = "addr2line -Cpife " + (module.empty() ? program_invocation_name : module);
  for (const auto caller : callers)
    if (caller != 0) {
      std::array<char, 24> text{};
      std::snprintf(text.data(), text.size(), " %#zx", static_cast<std::size_t>(caller));
      out += text.data();
    }
  return out;
}

std::string trace_of_call(const void* from) {
  std::array<std::uintptr_t, 8> callers{};
  find_callers(from, callers);
  return "to see the line, run: " + command_for_lines(callers) + "\n";
}

} // namespace signet::bots
