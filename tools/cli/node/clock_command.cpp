// signet clock: shows cluster time on the local node, and lets the operator confirm a clock jump.

#include "tools/cli/ask_node.hpp"
#include "tools/cli/commands.hpp"

#include <cmath>
#include <iostream>
#include <nlohmann/json.hpp>

namespace signet::cli {
namespace {

int show(const std::string& data, const common_flags& common) {
  const auto status = ask_status(data);
  if (!status)
    return report(status.error(), common);
  if (common.json) {
    print(status->clock ? status->raw.at("clock") : nlohmann::json::object());
    return exit_good;
  }
  const auto clock = status->clock.value_or(admin::clock::state{});
  std::cout << "cluster time   " << utc_text(clock.time_ms) << "\n"
            << "machine clock  " << utc_text(clock.machine_ms) << (clock.synchronised ? "" : "  (not synchronised)")
            << "\n";
  for (const auto& other : clock.others) {
    const auto ahead_s = std::lround(other.machine_ahead_s);
    std::cout << harmless(other.node) << " is " << std::abs(ahead_s) << (ahead_s < 0 ? " s behind\n" : " s ahead\n");
  }
  if (clock.asks)
    std::cout << paint(colour::red, "the two times differ.")
              << "  If the machine clock is correct, run: signet clock accept. Otherwise correct it with timedatectl\n";
  return exit_good;
}

int accept(const std::string& data, const common_flags& common) {
  const auto done = ask_node(data, admin::clock::accept);
  if (!done)
    return report(done.error(), common);
  if (common.json)
    print(done->raw);
  else
    std::cout << "cluster time on this node is " << utc_text(done->time_ms) << " now\n";
  return exit_good;
}

} // namespace

void add_clock_commands(CLI::App& app, invocation& call) {
  const auto data = std::make_shared<std::string>("signet-data");
  const auto add_flags = [&](CLI::App& command) {
    add_data(command, *data);
    add_json(command, call);
  };
  auto* clock = app.add_subcommand(
      "clock", "Compare cluster time, which does not follow clock jumps at once, with this machine's clock");
  add_flags(*clock);
  example(*clock, "signet clock --data signet-data");
  clock->callback([=, &call] {
    if (clock->get_subcommands().empty())
      call.code = show(*data, call.flags);
  });
  auto* accepted = clock->add_subcommand(
      "accept", "Confirm that this machine's clock is correct after a jump, so that the node follows it");
  add_flags(*accepted);
  example(*accepted, "signet clock accept --data signet-data");
  accepted->callback([=, &call] { call.code = accept(*data, call.flags); });
}

} // namespace signet::cli
