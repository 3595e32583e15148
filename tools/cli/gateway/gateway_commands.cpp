#include "tools/cli/gateway/gateway_commands.hpp"

#include "tools/cli/ask_node.hpp"

#include "tools/cli/node_list.hpp"

namespace signet::cli {

gateway::gateway_home find_gateway_home(const common_flags& common) {
  return gateway::gateway_home{common.gateway_data.empty()
                                   ? home::find(common.home).directory()
                                   : std::filesystem::path{common.gateway_data} / admin::node_gateway_home};
}

status check_gateway_home(const common_flags& common) {
  const auto files = find_gateway_home(common);
  const auto& data = common.gateway_data;
  // A node that has just started writes the home once it has a quorum.
  for (const auto until = in(std::chrono::seconds{5}); !data.empty() && !files.replication();) {
    const auto running = ask_status(data);
    if (!running)
      return std::unexpected(running.error());
    if (running->on_hold)
      return fail_explained(ec::unavailable, "the gateway does not run while the restored cluster is on hold; repeat "
                                             "this command after: signet cluster go-live --data " +
                                                 data);
    if (in({}) > until)
      return fail(ec::configuration,
                  "the node in " + data +
                      " runs no gateway; add [gateway] with a listener to cluster.conf, and restart the node. For a "
                      "separate gateway, such as that of signet dev --gateway, leave out --data");
    pause_for(std::chrono::milliseconds{100});
  }
  if (const auto stored = files.replication(); stored && stored->is_moved)
    return fail(ec::configuration, "the accounts of " + files.directory().string() +
                                       " have moved to the nodes; use --data DIR on a node, and delete this directory");
  else if (stored && stored->nodes.empty())
    return fail(ec::configuration,
                "cannot read " + files.replication_file().string() + "; run the command as the user of the gateway");
  return {};
}

result<gateway::node_access> find_node_access(const tls_trust& trust, const common_flags& common) {
  if (auto usable = check_gateway_home(common); !usable)
    return std::unexpected(usable.error());
  gateway::node_access out{find_gateway_home(common), node_urls(common), options_for(trust, common)};
  if (const auto stored = out.home.replication()) {
    if (stored->is_in_node || out.urls == std::vector{std::string{default_node_url}})
      out.urls = stored->nodes;
    if (trust.ca_file.empty() && !trust.insecure)
      out.options.trust = {stored->ca_file, stored->insecure};
    out.options.url = out.urls.front();
    out.options.follows_members = !stored->is_in_node;
    if (stored->is_in_node)
      out.options.advice.unreachable = "check that the node is running";
  }
  out.options.packet_bytes_max = 384 * 1024;
  for (const auto& url : out.urls)
    if (const auto parsed = parse_node_url(url); !parsed)
      return std::unexpected(parsed.error());
  return out.home.make_directories()
      .and_then([&] { return out.home.adopt_pins(out.urls); })
      .and_then([&] { return use_gateway_key(out); })
      .transform([&] { return out; });
}

void add_gateway_commands(CLI::App& app, invocation& call) {
  auto* parent = app.add_subcommand("gateway", "Let unmodified MQTT and HTTP clients send and receive, each under an "
                                               "account whose keys the gateway holds");
  parent->require_subcommand(1);
  add_gateway_account_commands(*parent, call);
  add_gateway_hook_command(*parent, call);
  add_gateway_run_command(*parent, call);
  add_gateway_backup_commands(*parent, call);
  add_gateway_devices_command(*parent, call);
  add_gateway_inspection_commands(*parent, call);
  for (auto* each : parent->get_subcommands({}))
    if (each->get_name() != "run")
      each->add_option("--data", call.flags.gateway_data,
                       "Use the gateway of the cluster, through the running node with this data directory")
          ->check(not_empty())
          ->option_text("DIR");
  add_gateway_replicate_command(*parent, call);
}

} // namespace signet::cli
