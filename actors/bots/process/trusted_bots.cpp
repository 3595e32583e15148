#include "actors/bots/process/trusted_bots.hpp"

#include "signet/bot.hpp"
#include "signet/module.hpp"
#include "signet/turn_json.hpp"

#include <dlfcn.h>
#include <filesystem>

const signet::bots::program& echo_program();

namespace signet {
namespace {

constexpr int module_versions_max = 99;

/// What a module answers to one of its functions.
template <class Ask>
std::string ask(const Ask& function, std::string_view question) {
  std::string out;
  function(question.data(), question.size(), &out,
           [](void* to, const char* text, std::size_t size) { static_cast<std::string*>(to)->assign(text, size); });
  return out;
}

trusted_bot open(const signet_bot_module& module) {
  return {bots::read_manifest(module.describe()),
          [&](const bots::turn_request& request) { return bots::read_result(ask(module.turn, bots::to_line(request)), request); },
          [&](bytes_view state) { return ask(module.show_state, as_text(state)); }};
}

/// Empty: it can be used.
std::string find_fault(void* loaded) {
  constexpr const char* next = "; build it with signet_add_bot(… MODULE) of the SDK that came with this node";
  if (loaded == nullptr)
    return std::string{" cannot be loaded: "} + ::dlerror() + next;
  if (::dlsym(loaded, "signet_bot_module_2") != nullptr)
    return "";
  for (int version = 1; version <= module_versions_max; ++version)
    if (::dlsym(loaded, ("signet_bot_module_" + std::to_string(version)).c_str()) != nullptr)
      return std::string{" is a bot for another version of Signet"} + next;
  return std::string{" contains no bot"} + next;
}

} // namespace

trusted_bots built_in_bots() {
  const auto& echo = echo_program();
  return {{"echo",
           {echo.manifest(), [&](const bots::turn_request& request) { return bots::run_turn(echo, request); }, bots::show_state}}};
}

status load_trusted_bots(const std::vector<std::string>& files, trusted_bots& into) {
  for (const auto& file : files) {
    const auto refuse = [&](const std::string& why) { return fail(ec::configuration, "node.trusted_bots: " + file + why); };
    // A name without a directory would be looked for among the system's libraries.
    void* loaded = ::dlopen(std::filesystem::absolute(file).c_str(), RTLD_NOW | RTLD_LOCAL);
    if (const auto fault = find_fault(loaded); !fault.empty())
      return refuse(fault);
    const auto module = reinterpret_cast<const signet_bot_module* (*)()>(::dlsym(loaded, "signet_bot_module_2"));
    try {
      auto bot = open(*module());
      const auto name = bot.manifest.name;
      if (!into.emplace(name, std::move(bot)).second)
        return refuse(" is called " + name + ", like another bot of this node; remove one of them");
    } catch (const std::exception& why) {
      return refuse(std::string{": "} + why.what());
    }
  }
  return {};
}

} // namespace signet
