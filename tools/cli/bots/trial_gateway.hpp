#pragma once
// The gateway through which `signet bot run` serves a bot over HTTP. Its home is in the node's data directory, so it
// shares nothing with the user's own gateway.

#include "gateway/gateway.hpp"
#include "signet/turn.hpp"
#include "tools/cli/bots/bot_asking.hpp"

namespace signet::cli {

class trial_gateway {
public:
  /// Starts the gateway unless it runs, lets its account use the bot under every client name, and prints requests.
  status serve(const of_bots::bot_flags& bot, const bots::program_manifest& manifest, std::uint16_t port);

private:
  status start(const std::string& data, std::uint16_t port);
  /// Runs `signet gateway` for this home.
  result<nlohmann::json> run_gateway_command(std::vector<std::string> words) const;
  result<nlohmann::json> allow(const std::string& bot) const;

  common_flags flags_;
  std::unique_ptr<gateway::running_gateway> running_;
};

} // namespace signet::cli
