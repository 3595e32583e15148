// signet clock: by which time the node of this machine goes, and the operator's word on it.

#include "tools/cli/ask_node.hpp"
#include "tools/cli/commands.hpp"

#include <cmath>
#include <iostream>
#include <nlohmann/json.hpp>

namespace signet::cli {
namespace {
using nlohmann::json;

std::string time_text(const json& from, const char* key) { return utc_text(from.value(key, std::uint64_t{0})); }

int show(const std::string& data, const common_flags& common) {
  const auto status = ask_node(data, "/status", {});
  if (!status)
    return report(status.error(), common);
  const auto clock = status->value("clock", json::object());
  if (common.json) {
    print(clock);
    return exit_good;
  }
  std::cout << "the node goes by   " << time_text(clock, "time_ms") << "\n"
            << "this machine says  " << time_text(clock, "machine_ms")
            << (clock.value("synchronised", false) ? "" : "  (nothing keeps it right)") << "\n";
  for (const auto& other : clock.value("others", json::array()))
    std::cout << harmless(other.value("node", "")) << " is " << std::lround(other.value("machine_ahead_s", 0.0))
              << " s ahead\n";
  if (clock.value("asks", false))
    std::cout << paint(colour::red, "which is right?")
              << "  If it is that of this machine: signet clock accept. Else set it: timedatectl\n";
  return exit_good;
}

int accept(const std::string& data, const common_flags& common) {
  const auto done = ask_node(data, "/clock", R"({"do":"accept"})");
  if (!done)
    return report(done.error(), common);
  if (common.json)
    print(*done);
  else
    std::cout << "the node goes by " << time_text(*done, "time_ms") << " now\n";
  return exit_good;
}

} // namespace

void add_clock_commands(CLI::App& app, invocation& call) {
  const auto data = std::make_shared<std::string>("signet-data");
  const auto add_data = [&](CLI::App& command) {
    command.add_option("--data", *data, "the node's data directory")->capture_default_str()->option_text("DIR");
    add_json(command, call);
  };
  auto* clock = app.add_subcommand("clock", "by which time the node goes; it does not follow a clock that jumps");
  add_data(*clock);
  example(*clock, "signet clock --data signet-data");
  clock->callback([=, &call] {
    if (clock->get_subcommands().empty())
      call.code = show(*data, call.flags);
  });
  auto* accepted =
      clock->add_subcommand("accept", "say that the clock of this machine is right, however far it has jumped");
  add_data(*accepted);
  example(*accepted, "signet clock accept --data signet-data");
  accepted->callback([=, &call] { call.code = accept(*data, call.flags); });
}

} // namespace signet::cli
