#include "signet/module.hpp"

#include "signet/bot.hpp"
#include "signet/turn_json.hpp"

namespace signet::bots {
namespace {

const program& the_bot() {
  if (registration::all().size() != 1)
    throw std::logic_error{"a module must contain exactly one SIGNET_BOT"};
  return registration::all().front()();
}

const char* describe() {
  static const std::string manifest = to_text(the_bot().manifest());
  return manifest.c_str();
}

void turn(const char* request, std::size_t size, void* to, void (*answer)(void*, const char*, std::size_t)) {
  const auto asked = read_request({request, size});
  const auto result = to_line(run_turn(the_bot(), asked), asked);
  answer(to, result.data(), result.size());
}

void show(const char* state, std::size_t size, void* to, void (*answer)(void*, const char*, std::size_t)) {
  const auto shown = show_state(as_bytes({state, size}));
  answer(to, shown.data(), shown.size());
}

} // namespace
} // namespace signet::bots

extern "C" __attribute__((visibility("default"))) const signet_bot_module* signet_bot_module_2() {
  static const signet_bot_module module{signet::bots::describe, signet::bots::turn, signet::bots::show};
  return &module;
}
