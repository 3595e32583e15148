#include "tools/cli/gateway/gateway_commands.hpp"

#include "tools/cli/node_list.hpp"

namespace signet::cli {

gateway::gateway_home find_gateway_home(const common_flags& common) {
  return gateway::gateway_home{home::find(common.home).directory()};
}

result<gateway::node_access> find_node_access(const tls_trust& trust, const common_flags& common) {
  gateway::node_access out{find_gateway_home(common), node_urls(common), options_for(trust, common)};
  out.options.packet_bytes_max = 384 * 1024;
  for (const auto& url : out.urls)
    if (const auto parsed = parse_node_url(url); !parsed)
      return std::unexpected(parsed.error());
  return out.home.make_directories()
      .and_then([&] { return out.home.adopt_pins(out.urls); })
      .and_then([&] { return use_gateway_key(out); })
      .transform([&] { return out; });
}

result<home::lock> lock_existing_account(const gateway::gateway_home& files, const std::string& name) {
  const auto known = files.load(name);
  if (!known && known.error().code == ec::not_found)
    return std::unexpected(known.error());
  return files.lock_accounts();
}

void add_gateway_commands(CLI::App& app, invocation& call) {
  auto* parent = app.add_subcommand("gateway", "Let unmodified MQTT and HTTP clients send and receive, each under an "
                                               "account whose keys the gateway holds");
  parent->require_subcommand(1);
  add_gateway_account_commands(*parent, call);
  add_gateway_hook_command(*parent, call);
  add_gateway_run_command(*parent, call);
  add_gateway_backup_commands(*parent, call);
  add_gateway_inspection_commands(*parent, call);
}

} // namespace signet::cli
