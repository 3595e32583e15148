// signet monitor: a look at a node from elsewhere, over MQTT; and, at a node, who may have it.

#include "clients/cpp/monitoring.hpp"
#include "actors/admin/routes.hpp"
#include "messages/admin/cluster.hpp"
#include "messages/admin/watchers.hpp"
#include "messages/util/json_input.hpp"
#include "storage/views/level.hpp"
#include "tools/cli/ask_node.hpp"
#include "tools/cli/client_library.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/node/show_status.hpp"

#include <iostream>
#include <nlohmann/json.hpp>
#include <thread>

namespace signet::cli {
namespace {
using namespace std::chrono_literals;

struct monitor_flags {
  std::string data = "signet-data", who, as, listen, role;
  std::vector<std::string> bots;
  std::uint64_t days = 30;
  bool metrics = false, tree = false;
  tls_trust trust;
};

// ---- at a node: who may watch ----------------------------------------------------------------------------------------

std::string until(const admin::watchers::permission& grant, bool watches = true) {
  return !grant.ends_ms ? "revoked" : (watches ? "until " : "expired ") + utc_text(*grant.ends_ms);
}

void print_grant(const monitor_flags& flags, const std::string& bot, const admin::watchers::permission& done) {
  if (!done.ends_ms)
    std::cout << flags.who << " may no longer " << (bot.empty() ? "monitor the cluster or operate any bot" : "operate " + bot) << "\n";
  else if (bot.empty())
    std::cout << flags.who << " may monitor the cluster " << until(done)
              << "\nnext, on the machine with their keys:  signet monitor --as NAME --node URL\n";
  else
    std::cout << flags.who << " may " << (done.role == admin::watchers::full_role ? "deploy and change " : "read ") << bot << " " << until(done)
              << "\nnext, on the machine with their keys:  signet invocation list " << bot << " --as NAME --node URL\n";
}

int say(const monitor_flags& flags, const common_flags& common, bool grants) {
  const auto who = home::find(common.home).resolve(flags.who);
  if (!who)
    return report(who.error(), common);
  // A node of an earlier release would ignore the bot, and change the grant for monitoring instead.
  if (const auto known = flags.bots.empty() ? fail(ec::not_found) : ask_node(flags.data, admin::cluster::show);
      known && known->level < storage::level_of_operators)
    return report({ec::configuration, "grants for bots need cluster feature level 5; finish the rolling upgrade first"}, common);
  for (const auto& bot : flags.bots.empty() ? std::vector<std::string>{""} : flags.bots) {
    const auto role = bot.empty() ? "" : flags.role.empty() ? std::string{admin::watchers::read_role} : flags.role;
    const auto done = grants ? ask_node(flags.data, admin::watchers::grant, {.who = who->hex(), .days = flags.days, .bot = bot, .role = role})
                             : ask_node(flags.data, admin::watchers::revoke, {.who = who->hex(), .bot = bot});
    if (!done)
      return report(done.error(), common);
    if (common.json)
      print(done->raw);
    else
      print_grant(flags, bot, *done);
  }
  return exit_good;
}

int list(const monitor_flags& flags, const common_flags& common) {
  const auto all = ask_node(flags.data, admin::watchers::list);
  if (!all)
    return report(all.error(), common);
  if (common.json) {
    print(all->raw);
    return exit_good;
  }
  if (all->empty())
    std::cout << "there are no monitoring grants\n";
  for (const auto& each : *all) {
    const auto who = permalink::parse(each.granted.who);
    std::cout << (who ? home::find(common.home).name_of(*who) : "?") << "  " << until(each.granted, each.watches)
              << (each.granted.bot ? harmless("  bot " + *each.granted.bot + "  role " + each.granted.role.value_or("")) : "") << "\n";
  }
  return exit_good;
}

// ---- elsewhere: watching ---------------------------------------------------------------------------------------------

/// not_authorized: there is no grant.
status subscribe(client& node, const monitor_flags& flags, const common_flags& common, const std::vector<std::string>& topics) {
  const auto done = node.subscribe(topics);
  if (done || done.error().code != ec::not_authorized)
    return done;
  const auto who = home::find(common.home).resolve(flags.as);
  return fail(ec::not_authorized, "this identity has no monitoring grant; ask the cluster operator to run: signet monitor grant " +
                                    (who ? who->hex() : flags.as));
}

int look(const monitor_flags& flags, const common_flags& common) {
  const auto node = connect_as(flags.as, flags.trust, common);
  if (!node)
    return report(node.error(), common);
  const auto may = subscribe(**node, flags, common, {flags.metrics ? metrics_topic : status_topic});
  const auto picture = may ? next_report(**node) : std::unexpected(may.error());
  if (!picture)
    return report(picture.error(), common);
  (*node)->leave();
  const auto text = as_text(picture->payload);
  if (flags.metrics) {
    std::cout << harmless_lines(text) << std::flush;
    return exit_good;
  }
  const auto status = parse_json(text);
  if (!status.is_object())
    return report({ec::malformed, "the node's status is not valid JSON"}, common);
  if (common.json)
    print(status);
  else
    show_status(read_json<admin::node_status>(status), flags.tree);
  return exit_good;
}

result<std::unique_ptr<admin_server>> open_window(const report_cache& now, const monitor_flags& flags, const common_flags& common) {
  auto server = admin_server::start({}, flags.listen,
                                    {relayed_route(admin::status_path, [&] { return now.status(); }),
                                     relayed_route("/healthz", [] { return "alive\n"; }),
                                     relayed_route("/readyz", [&] { return now.ready(); }),
                                     relayed_route("/metrics", [&] { return now.metrics(); })});
  if (!server)
    return server;
  const auto url = "http://" + flags.listen.substr(0, flags.listen.rfind(':') + 1) + std::to_string((*server)->port()) + "/";
  if (common.json)
    print({{"console", url}, {"metrics", url + "metrics"}});
  else
    std::cout << "console at " << url << "\nfor Prometheus: " << url << "metrics" << std::endl;
  return server;
}

/// Comes back whenever the connection is lost, and ends when this watcher may watch no longer.
int serve(const monitor_flags& flags, const common_flags& common) {
  report_cache now;
  std::unique_ptr<admin_server> window;
  for (auto pause = 1s;; pause = std::min(2 * pause, 60s)) {
    const auto node = connect_as(flags.as, flags.trust, common);
    const auto ended = node ? subscribe(**node, flags, common, {status_topic, metrics_topic}) : std::unexpected(node.error());
    if (!ended && (!window || (node && ended.error().code == ec::not_authorized)))
      return report(ended.error(), common);
    if (!window) {
      auto opened = open_window(now, flags, common);
      if (!opened)
        return report(opened.error(), common);
      window = std::move(*opened);
    }
    const auto on_report = [&] { pause = 1s; };
    const auto lost = ended ? now.follow(**node, on_report) : ended.error();
    now.note_failure(lost);
    std::cerr << "signet: " << harmless(render(lost)) << "\n";
    std::this_thread::sleep_for(pause);
  }
}

} // namespace

void add_monitor_commands(CLI::App& app, invocation& call) {
  auto flags = std::make_shared<monitor_flags>();
  auto* monitor = app.add_subcommand("monitor", "Show the status or metrics of a remote node over MQTT; read-only, and requires a grant");
  monitor->require_subcommand(0, 1);
  monitor->add_option("--as", flags->as, "Name of the local identity to use")->option_text("NAME");
  auto* metrics = monitor->add_flag("--metrics", flags->metrics, "Print the metrics in the Prometheus text format instead of the status");
  auto* tree = monitor->add_flag("--tree", flags->tree, "Include the supervision tree");
  monitor->add_option("--listen", flags->listen,
                      "Keep running, and serve the web console, /status and /metrics over HTTP; there is no authentication, so use a "
                      "loopback address")
    ->option_text("HOST:PORT")->excludes(metrics)->excludes(tree);
  add_network(*monitor, call, flags->trust);
  add_json(*monitor, call);
  example(*monitor, "signet monitor --as carol --node mqtts://node-1.example:8883\n"
                    "  signet monitor --as carol --node mqtts://node-1.example:8883 --listen 127.0.0.1:9100");

  const auto at_node = [&](const char* name, const char* about, const std::string& shown) {
    auto* command = monitor->add_subcommand(name, about);
    add_data_of_running_node(*command, flags->data);
    add_home(*command, call);
    add_json(*command, call);
    example(*command, shown);
    return command;
  };
  auto* granted = at_node("grant", "Allow an identity to monitor all nodes remotely, or to operate named bots",
                          "signet monitor grant carol --days 14\n  signet monitor grant ci --bot shop --role full");
  granted->add_option("WHO", flags->who, "Identity name, alias or permalink of the person")->required();
  granted->add_option("--days", flags->days, "Days until the grant expires")->capture_default_str()->option_text("N");
  const auto add_bots = [&](CLI::App* command, const char* help) {
    return command->add_option("--bot", flags->bots, help)->check(not_empty())->allow_extra_args(false)->option_text("NAME");
  };
  auto* bots = add_bots(granted, "Instead of monitoring, allow the commands for this bot with --node; it need not be deployed yet");
  granted->add_option("--role", flags->role, "read (the default) shows the bot with its data; full also deploys and changes it")
    ->check(CLI::IsMember({"read", "full"}))->needs(bots)->option_text("ROLE");
  auto* revoked = at_node("revoke", "Revoke the grants of an identity immediately, including on open connections", "signet monitor revoke carol");
  revoked->add_option("WHO", flags->who, "Identity name, alias or permalink of the person")->required();
  add_bots(revoked, "Revoke only the grant for this bot");
  auto* listed = at_node("list", "List current and past grants", "signet monitor list");

  monitor->callback([=, &call] {
    if (granted->parsed())
      call.code = say(*flags, call.flags, true);
    else if (revoked->parsed())
      call.code = say(*flags, call.flags, false);
    else if (listed->parsed())
      call.code = list(*flags, call.flags);
    else if (flags->as.empty())
      call.code = report({ec::configuration, "--as NAME is required; to create an identity, run: signet id new NAME"}, call.flags);
    else
      call.code = flags->listen.empty() ? look(*flags, call.flags) : serve(*flags, call.flags);
  });
}

} // namespace signet::cli
